/**
 * Gets Apache Ozone's programs from Maven Central. The jars stay in Maven's local repository, and
 * their class paths in a cache directory, so Maven runs once for each program.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';

export const OZONE_VERSION = '2.2.0';
const HADOOP_VERSION = '3.4.3';
const AWS_SDK_VERSION = '2.35.4';
const DOWNLOAD_TIMEOUT_MS = 1_200_000;

/** `group:artifact:version[:classifier]`. With `!` in front, without its dependencies. */
type Coordinates = string;

const ozone = (...artifacts: string[]): Coordinates[] => [
  ...artifacts.map((artifact) => `org.apache.ozone:${artifact}:${OZONE_VERSION}`),
  'org.aspectj:aspectjrt:1.9.7',
  'org.codehaus.woodstox:stax2-api:4.2.2',
  'org.slf4j:slf4j-reload4j:',
];
/** Ozone's own Ratis 3.2.1 lacks the compose switch, and would always take the slower path. */
const NEWER_RATIS = [
  ...['client', 'common', 'grpc', 'metrics-api', 'netty', 'proto', 'server', 'server-api'].map(
    (module) => `!org.apache.ratis:ratis-${module}:3.2.2`,
  ),
  '!org.apache.ratis:ratis-thirdparty-misc:1.0.11',
];

const ARTIFACTS = {
  /** `ozone sh`, `ozone fs` and the client library. */
  client: ozone('ozone-cli-shell', 'ozone-tools'),
  freon: ozone('ozone-freon'),
  admin: ozone('ozone-cli-admin'),
  scm: ozone('hdds-server-scm'),
  om: ozone('ozone-manager'),
  datanode: [...NEWER_RATIS, ...ozone('ozone-datanode')],
  s3g: ozone('ozone-s3gateway'),
  /** TestDFSIO on `ofs://`. */
  hadoop: [
    `org.apache.hadoop:hadoop-client-api:${HADOOP_VERSION}`,
    `org.apache.hadoop:hadoop-client-runtime:${HADOOP_VERSION}`,
    'org.slf4j:slf4j-reload4j:1.7.36',
    `!org.apache.hadoop:hadoop-mapreduce-client-jobclient:${HADOOP_VERSION}:tests`,
    `!org.apache.ozone:ozone-filesystem-hadoop3:${OZONE_VERSION}`,
    'junit:junit:4.13.2',
  ],
  /** Modules of the AWS SDK stand in for its bundle, which has over 600 MB. */
  s3a: [
    `org.apache.hadoop:hadoop-common:${HADOOP_VERSION}`,
    `!org.apache.hadoop:hadoop-aws:${HADOOP_VERSION}`,
    '!software.amazon.s3.analyticsaccelerator:analyticsaccelerator-s3:1.3.1',
    ...['s3', 's3-transfer-manager', 'sts', 'apache-client', 'netty-nio-client'].map(
      (module) => `software.amazon.awssdk:${module}:${AWS_SDK_VERSION}`,
    ),
  ],
} satisfies Record<string, Coordinates[]>;

/** A class path that can be downloaded. */
export type ArtifactSet = keyof typeof ARTIFACTS;

export const CACHE_DIRECTORY = join(
  process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'),
  'kontiki',
  `ozone-${OZONE_VERSION}`,
);

function dependency(coordinates: Coordinates): string {
  const [group, artifact, version, classifier] = coordinates.replace('!', '').split(':');
  const exclusion = '<exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion>';
  return [
    `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId>`,
    version ? `<version>${version}</version>` : '',
    classifier ? `<classifier>${classifier}</classifier>` : '',
    coordinates.startsWith('!') ? `<exclusions>${exclusion}</exclusions>` : '',
    '</dependency>',
  ].join('');
}

function pom(name: string, body: string): string {
  return `<project><modelVersion>4.0.0</modelVersion><groupId>kontiki</groupId>
    <artifactId>${name}</artifactId><version>1</version><packaging>pom</packaging>
    ${body}</project>`;
}

function pomOf(set: ArtifactSet): string {
  const versions = `<dependencyManagement><dependencies><dependency>
    <groupId>org.apache.ozone</groupId><artifactId>ozone-main</artifactId>
    <version>${OZONE_VERSION}</version><type>pom</type><scope>import</scope>
    </dependency></dependencies></dependencyManagement>`;
  const isOzone = set !== 'hadoop' && set !== 's3a';
  const dependencies = `<dependencies>${ARTIFACTS[set].map(dependency).join('')}</dependencies>`;
  return pom(set, (isOzone ? versions : '') + dependencies);
}

/** The start of the names of a set's cached files. It changes with the set's artifacts. */
export function cachePrefixOf(set: ArtifactSet): string {
  const hash = createHash('sha256').update(pomOf(set)).digest('hex').slice(0, 12);
  return join(CACHE_DIRECTORY, `${set}-${hash}`);
}

/** The jars of a set that `download` has fetched. */
export function jarsOf(set: ArtifactSet): string[] {
  return readFileSync(`${cachePrefixOf(set)}.classpath`, 'utf8')
    .trim()
    .split(delimiter);
}

function isDownloaded(set: ArtifactSet): boolean {
  return existsSync(`${cachePrefixOf(set)}.classpath`) && jarsOf(set).every(existsSync);
}

/** Downloads the sets that are missing, in one run of Maven. */
export async function download(sets: readonly ArtifactSet[]): Promise<void> {
  const missing = [...new Set(sets)].filter((set) => !isDownloaded(set));
  if (missing.length === 0) return;
  mkdirSync(CACHE_DIRECTORY, { recursive: true });
  const project = mkdtempSync(join(CACHE_DIRECTORY, 'maven-'));
  try {
    for (const set of missing) {
      mkdirSync(join(project, set));
      await writeFile(join(project, set, 'pom.xml'), pomOf(set));
    }
    const modules = missing.map((set) => `<module>${set}</module>`).join('');
    await writeFile(join(project, 'pom.xml'), pom('all', `<modules>${modules}</modules>`));
    await runMaven(project);
    for (const set of missing) {
      await rename(join(project, set, 'classpath'), `${cachePrefixOf(set)}.classpath`);
    }
  } finally {
    await rm(project, { recursive: true, force: true });
  }
}

async function runMaven(project: string): Promise<void> {
  const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath';
  const args = ['--quiet', '--batch-mode', goal, '-Dmdep.outputFile=classpath'];
  const options = `-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${process.env['MAVEN_OPTS'] ?? ''}`;
  try {
    await promisify(execFile)('mvn', [...args, '-DincludeScope=runtime'], {
      cwd: project,
      env: { ...process.env, MAVEN_OPTS: options },
      timeout: DOWNLOAD_TIMEOUT_MS,
    });
  } catch (cause) {
    const { stdout = '' } = cause as { stdout?: string };
    throw new Error(`Maven could not download Ozone (is it installed?)\n${stdout}`, { cause });
  }
}
