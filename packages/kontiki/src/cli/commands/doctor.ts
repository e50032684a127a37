import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { escaped } from '../../common/printable.js';
import { diagnose } from '../../inspect/diagnose.js';
import type { Finding } from '../../inspect/finding.js';
import { recent } from '../../inspect/recent.js';
import { storageFindings } from '../../inspect/storage-findings.js';
import { groupOf, headLine, leaderOf } from '../../inspect/survey.js';
import { CliError } from '../cli-error.js';
import { type ConsoleIo, writeVerbatim } from '../console-io.js';
import { groupDirectoryOf } from '../group-directory.js';
import { openSurveyor } from '../inspect/open-surveyor.js';
import { addInspectOptions, type InspectOptions } from '../inspect/options.js';
import { secondsFrom } from '../options.js';

interface DoctorOptions extends InspectOptions {
  readonly seconds: number;
  readonly storage?: string;
}

/** `kontiki doctor --json`, version 1 of its schema. */
export interface Diagnosis {
  readonly schema: 'kontiki.doctor/1';
  readonly group: string | null;
  readonly leader: string | null;
  /** Errors first, then warnings. */
  readonly findings: readonly Finding[];
}

/** `kontiki doctor`: diagnoses a group (no leader, slow writes, lag) and suggests next steps. */
export function addDoctorCommand(program: Command, io: ConsoleIo): void {
  const command = program
    .command('doctor')
    .addOption(
      new Option(
        '--seconds <number>',
        'measure latency over this interval; an idle server is judged by its totals since start',
      )
        .argParser(secondsFrom(0))
        .default(1),
    )
    .option(
      '--storage <dir>',
      "also check the log in a group's storage directory on this machine (read-only)",
    );
  addInspectOptions(command).action((options: DoctorOptions) => runDoctor(options, io));
}

async function examine(options: DoctorOptions, io: ConsoleIo): Promise<Diagnosis> {
  await using surveyor = await openSurveyor(options, io);
  let survey = await surveyor.survey();
  if (options.seconds > 0) {
    await sleep(options.seconds * 1000);
    survey = recent(survey, await surveyor.survey());
  }
  const ofStorage =
    options.storage === undefined ? [] : await storageFindings(groupDirectoryOf(options.storage));
  return {
    schema: 'kontiki.doctor/1',
    group: groupOf(survey),
    leader: leaderOf(survey)?.peer.id ?? null,
    findings: diagnose(survey, ofStorage),
  };
}

/** Red or yellow on a terminal, unless NO_COLOR is set. */
function coloured(severity: Finding['severity'], io: ConsoleIo): string {
  const isPlain = io.out.isTTY !== true || (process.env['NO_COLOR'] ?? '') !== '';
  return isPlain ? severity : `\x1b[${severity === 'error' ? 31 : 33}m${severity}\x1b[0m`;
}

async function runDoctor(options: DoctorOptions, io: ConsoleIo): Promise<void> {
  const diagnosis = await examine(options, io);
  const { findings, leader, group } = diagnosis;
  if (options.json === true) io.out.write(`${JSON.stringify(diagnosis, undefined, 2)}\n`);
  else {
    io.out.write(headLine(group, leader));
    for (const { severity, what, next } of findings) {
      writeVerbatim(io.out, `\n${coloured(severity, io)}`);
      io.out.write(escaped`: ${what}\n  next: ${next}\n`);
    }
    if (findings.length === 0) io.out.write('no problems found\n');
  }
  const errors = findings.filter(({ severity }) => severity === 'error').length;
  if (errors > 0) throw new CliError(`${errors} ${errors === 1 ? 'error' : 'errors'}`);
}
