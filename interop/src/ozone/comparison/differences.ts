/**
 * The steps whose results are meant to differ from Ozone's, by reason. The manual's page for users
 * of Ozone lists them too. A listed step that gives the same result fails the test.
 */
import type { Script } from './transcript.js';

export const DIFFERENCES: Record<Script, Record<string, readonly string[]>> = {
  namespace: {
    'RATIS as a default means that the bucket follows the cluster': ['sh bucket info /vol/flat'],
    'both refuse, with different codes': ['safe-mode ofs:/ ENTER', 'safe-mode ofs:/ LEAVE'],
    'an overwrite adds no key, so a full namespace quota allows it': [
      'sh key put /few/two/a file:6',
      'sh key list /few/two',
    ],
    'a quota may be below the usage, and then stops further growth': [
      'sh bucket setquota /few/two --namespace-quota 1',
      'sh bucket setquota /few/two --space-quota 1B',
    ],
    "a volume's space quota limits its usage, and not the quotas of its buckets": [
      'sh bucket create /small/unlimited',
      'sh bucket create /small/larger --space-quota 11GB',
      'sh bucket create /small/second --space-quota 6GB',
      'sh bucket setquota /small/first --space-quota 20GB',
      'sh bucket clrquota /small/first --space-quota',
      'sh volume setquota /small --space-quota 5GB',
      'sh volume setquota /few --space-quota 100GB',
    ],
    'a key is shown under the name by which it was asked for': [
      'sh key info /s3v/far/d/via',
      'sh key list /s3v/far',
    ],
    'a link has no owner or ACL of its own': [
      'sh bucket info /s3v/far',
      'sh bucket list /s3v',
      'sh bucket update /s3v/far --user dave',
      'fs -ls ofs:/s3v',
      'sh bucket getacl /acl/link',
    ],
    'a directory that the file system made has an owner': ['sh key list /vol/tree'],
  },
  snapshots: {
    'a key that was renamed and then overwritten is another key': [
      'sh snapshot diff /snap/tree five six',
      'sh snapshot diff /snap/tree one six',
    ],
    'a key that was deleted and written again is modified': [
      'sh snapshot diff /snap/flat two three',
    ],
    'a difference leads from an older snapshot to a newer one': [
      'sh snapshot diff /snap/tree two one',
    ],
    'Ozone counts a deleted directory until it has purged it': [
      'fs -ls ofs:/snap/tree/.snapshot (2)',
    ],
    'both refuse, with different codes': [
      'sh key rename /snap/tree .snapshot/one/c out',
      'sh key rename /snap/tree same .snapshot/one/in',
    ],
  },
  writers: {
    "a file's status has all that was synced": ['fs -stat %b ofs:/logs/wal/d/grows (2)'],
    'closing a deleted file does not bring it back': [
      'close (4)',
      'fs -cat ofs:/logs/wal/deleted',
      'fs -ls -R ofs:/logs/wal',
    ],
    'a snapshot does not gain bytes that were written after it': [
      'fs -cat ofs:/logs/wal/.snapshot/during/held',
    ],
  },
};
