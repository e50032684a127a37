import { OUTCOMES } from '#src/statemachine/outcomes.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import { QuerySender } from '#src/typed/query-sender.js';
import { MemoryLedger } from './ledgers.js';
import type { Stage } from './stage.js';

/** A ledger whose query calls `onQuery` first. The server takes it for a typed state machine. */
class SlowLedger extends MemoryLedger {
  readonly codeInfo = { label: 'slow', features: new Set<string>() };
  readonly [OUTCOMES] = { lastHash: 1, coversChanges: false };
  onQuery = async (): Promise<void> => undefined;

  override async query() {
    await this.onQuery();
    return super.query();
  }

  announceSilence() {
    return this.server.announceSilence!()!;
  }
}

/**
 * A query that outlasts an attempt runs once, and one that ends its member ends no second. A pause
 * that the leader has announced, as for the trial of a migration, causes no election.
 */
export async function slowCalls(stage: Stage): Promise<void> {
  const ledgers = new Map<string, SlowLedger>();
  const runs: string[] = [];
  let isDeadly = false;
  const leader = await stage.start((id, { fileSystem }) => {
    const ledger = new SlowLedger(fileSystem, () => undefined);
    ledger.onQuery = async () => {
      const member = stage.members.find((one) => one.id === id)!;
      runs.push(id);
      const tookMs = isDeadly ? 500 + stage.random.below(1000) : 4000 + stage.random.below(6000);
      await new Promise<void>((resolve) => member.process!.timers.schedule(tookMs, resolve));
      if (isDeadly) stage.user.timers.schedule(1, () => member.kill());
      if (isDeadly) await new Promise(() => undefined);
    };
    return ledgers.set(id, ledger).get(id)!;
  });
  const client = stage.client();
  const write = () => stage.settle('a write', client.async().send(Buffer.of(1)));
  await write();

  const term = leader.division!.currentTerm;
  const endSilence = ledgers.get(leader.id)!.announceSilence();
  await write();
  await stage.sleep(100);
  leader.process!.freeze();
  await stage.sleep(3000 + stage.random.below(20_000));
  leader.process!.thaw();
  endSilence(true);
  await write();
  const terms = stage.members.map(({ division }) => division!.currentTerm);
  const describe = () => `the term ${term} has become ${terms}`;
  check(Math.max(...terms) === term, 'an announced pause causes no election', describe);

  const sender = new QuerySender(client.async(), stage.user, () => undefined);
  stage.invariants.add(() =>
    check(runs.length <= 1, 'a query runs once', () => `it ran on ${runs}`),
  );
  for (isDeadly of [false, true]) {
    runs.length = 0;
    const query = { name: 'q', message: Buffer.of(1), signal: undefined, isStale: false };
    const member = stage.pick([undefined, ...stage.members.map(({ id }) => id)]);
    const outcome = await stage.settle('a query', sender.send({ ...query, member }).catch(String));
    const isRight = isDeadly
      ? /QueryInterruptedError/.test(`${outcome}`)
      : typeof outcome !== 'string';
    check(isRight, 'a query runs once', () => `its caller got ${outcome}`);
  }
  await write();
}
