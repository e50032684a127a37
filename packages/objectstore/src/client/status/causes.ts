/** Puts a disk that is in trouble, or a node that is cut off, before what follows from it. Pure. */
import { type Finding, finding, hasCode } from '../../model/findings.js';
import { counted, sizeText } from '../../model/text.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';

const isCause = (one: Finding): boolean => hasCode(one, 'DiskFailed', 'DiskReadOnly');

/** A loss of data is never an effect, since it must not be overlooked. */
function followsFrom(one: Finding, cause: Finding, isNodeAway: boolean): boolean {
  const isSameNode = one.fields?.node === cause.fields?.node;
  if (hasCode(one, 'ContainersAbsent')) return isSameNode && one.fields.path === cause.fields?.path;
  if (hasCode(one, 'MetadataCopiesLacking', 'BackupFailed', 'CopyFailed', 'NodeBusy')) {
    return isSameNode;
  }
  if (hasCode(one, 'TooFewWorkingDisks')) return true;
  const isOfData = hasCode(one, 'ShardsLacking', 'ReplicasLacking', 'PolicyUnmet', 'NotCodedYet');
  return isOfData && !isNodeAway;
}

const isCutOff = (one: Finding): boolean => hasCode(one, 'NodeCutOff');
const networkFirst = ({ fields }: Finding): string => `Repair the network of ${fields?.node} first`;

/** The faulty links are no effects, since their advice says what to look for. */
function followsFromCutOff(one: Finding, cause: Finding, storage?: StorageStatus): boolean {
  const node = cause.fields?.node;
  if (hasCode(one, 'NodeUnreachable', 'NodeSilent', 'NodeNotReported', 'MemberUnhealthy')) {
    return one.fields.node === node;
  }
  if (hasCode(one, 'PortsUnreachable'))
    return [one.fields.node, one.fields.peer].some((end) => end === node);
  const isAlone = storage?.nodes.every(
    ({ address, health }) => address === node || health === 'healthy',
  );
  return hasCode(one, 'ShardsLacking', 'ReplicasLacking') && isAlone === true;
}

/** The containers of a replaced disk are no error while its node is rebuilding them. */
function asRebuild(one: Finding, storage: StorageStatus | undefined): Finding {
  if (!hasCode(one, 'ContainersAbsent') || one.fields.diskState !== 'replaced') return one;
  const { node, path, containers, bytes } = one.fields;
  const { id, disks = [] } = storage?.nodes.find(({ address }) => address === node) ?? {};
  if (!storage?.repairs.some(({ nodeId }) => nodeId === id)) return one;
  const done = sizeText(disks.find((disk) => disk.path === path)?.usedBytes ?? 0);
  const what =
    `The disk ${path} of ${node} was replaced, and is being rebuilt: it has ${done}, and ` +
    `${sizeText(bytes)} in ${counted(containers, 'container')} is left`;
  const next = 'Wait, and keep the former drive until this ends';
  return finding('DiskRebuilding', { node, path, containers, bytes }, what, next);
}

/**
 * Marks the effects of disks and of nodes that are cut off, and sorts errors first. An effect loses
 * its own advice, which would treat a symptom, as a narrower code would. The advice for absent
 * containers stays: it is about the disk.
 */
export function causesFirst(
  findings: readonly Finding[],
  storage: StorageStatus | undefined,
): Finding[] {
  const causes = findings.filter(isCause);
  const isNodeAway = storage?.nodes.some(
    ({ health, service }) => health !== 'healthy' || service === 'decommissioning',
  );
  const cutOff = findings.filter(isCutOff);
  const marked = findings.map((one): Finding => {
    const away = cutOff.find((other) => followsFromCutOff(one, other, storage));
    if (away !== undefined) return { ...one, next: networkFirst(away), isEffect: true };
    const cause = causes.find((other) => followsFrom(one, other, isNodeAway === true));
    if (cause === undefined) return asRebuild(one, storage);
    const first = `Deal with the disk ${cause.fields?.path} of ${cause.fields?.node} first`;
    return { ...one, ...(!hasCode(one, 'ContainersAbsent') && { next: first }), isEffect: true };
  });
  const namesDisk = (one: Finding): number =>
    Number(isCause(one) || hasCode(one, 'DiskFull', 'DiskSlow', 'DiskRebuilding'));
  return marked.sort((a, b) => a.severity.localeCompare(b.severity) || namesDisk(b) - namesDisk(a));
}

/**
 * For people: the findings that are no effects. An effect of a node that is cut off stands under
 * that node. Any other stands under the disk that it names, and otherwise under the last disk.
 */
export function foldEffects(
  findings: readonly Finding[],
): (Finding & { readonly effects: readonly string[] })[] {
  const causes = findings.filter(isCause);
  const cutOff = findings.filter(isCutOff);
  const causeOf = ({ fields: own, next }: Finding): Finding | undefined =>
    cutOff.find((one) => networkFirst(one) === next) ??
    causes.find(
      ({ fields }) => own?.node === fields?.node && `${own?.path}/`.startsWith(`${fields?.path}/`),
    ) ??
    causes.at(-1);
  const effectsOf = (cause: Finding): string[] =>
    findings.filter((one) => one.isEffect && causeOf(one) === cause).map(({ what }) => what);
  return findings
    .filter(({ isEffect }) => !isEffect)
    .map((one) => ({ ...one, effects: effectsOf(one) }));
}
