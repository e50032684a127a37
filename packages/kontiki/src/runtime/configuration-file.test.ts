// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references of configuration files
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { ConfigurationFileError } from '../config/errors.js';
import { type ConfigurationFileOptions, readConfigurationFile } from './configuration-file.js';

const folder = mkdtempSync(join(tmpdir(), 'kontiki-conf-'));
after(() => rmSync(folder, { recursive: true }));
const FILE = join(folder, 'settings');
const CLIENTS = 'kontiki.access.clients';
const GAP = 'raft.server.log.purge.gap';
const ENVIRONMENT: Readonly<Record<string, string>> = { NAMES: 'shop, Jürgen', QUOTED: '"shop"' };

type Content = string | Uint8Array;

function read(content: Content, options: ConfigurationFileOptions = {}) {
  writeFileSync(FILE, content);
  const lookups = {
    environmentVariable: (name: string) => ENVIRONMENT[name],
    processProperty: () => undefined,
  };
  return readConfigurationFile(FILE, { lookups, ...options });
}

const utf16 = (text: string) => Buffer.from(text, 'utf16le');
const latin1 = (text: string) => Buffer.from(text, 'latin1');
const joined = (...parts: Content[]) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const utf32 = (text: string) =>
  Buffer.from(Uint32Array.from([...text], (one) => one.codePointAt(0) ?? 0).buffer);
const xml = (...lines: string[]) => `<configuration>\n${lines.join('\n')}\n</configuration>\n`;
const declared = (encoding: string) => `<?xml version="1.0" encoding="${encoding}"?>\n`;
const property = (key: string, value: string, more = '') =>
  `<property><name>${key}</name><value>${value}</value>${more}</property>`;

const RULE = `${CLIENTS} = shop, Jürgen\r\n`;
const XML_RULE = xml(property(CLIENTS, 'shop, Jürgen'));

const READ: Readonly<Record<string, Content>> = {
  'UTF-8 with a byte order mark': `\ufeff${RULE}`,
  'UTF-16LE': utf16(`\ufeff${RULE}`),
  'UTF-16BE': utf16(`\ufeff${RULE}`).swap16(),
  'UTF-16LE without a mark': utf16(RULE),
  'UTF-16BE without a mark': utf16(RULE).swap16(),
  'UTF-32LE': utf32(`\ufeff${RULE}`),
  'UTF-32BE': utf32(`\ufeff${RULE}`).swap32(),
  'UTF-32LE without a mark': utf32(RULE),
  'UTF-32BE without a mark': utf32(RULE).swap32(),
  'ISO 8859-1': latin1(RULE),
  'UTF-8 below an ISO 8859-1 comment': joined(latin1('# für alle\n'), RULE),
  'concatenated files with marks': `\ufeff# one\n\ufeff# two\n\ufeff${RULE}\x1a`,
  'a colon, an escape and a continuation': `${CLIENTS}: shop, \\\n   J\\u00fcrgen`,
  'non-breaking spaces around the =': `${CLIENTS}\u00a0=\u00a0shop,\u00a0Jürgen`,
  'a key that only a reference uses': `names = shop, Jürgen\n${CLIENTS} = \${names}`,
  'an environment variable': `${CLIENTS} = \${env.NAMES}`,
  XML: declared('UTF-8') + XML_RULE,
  'XML in UTF-16 that declares UTF-8': utf16(`\ufeff${declared('UTF-8')}${XML_RULE}`),
  'XML in UTF-8 that declares UTF-16': declared('utf-16') + XML_RULE,
  'XML in ISO 8859-1': latin1(declared('ISO-8859-1') + XML_RULE),
  'XML in windows-1252': latin1(declared('windows-1252') + XML_RULE),
  'XML with attributes': xml(`<property name="${CLIENTS}" value="shop, Jürgen"/>`),
  'XML with comments, CDATA, entities and notes': xml(
    `<!-- ${property(CLIENTS, '*')} -->`,
    property(
      `\n ${CLIENTS} `,
      '\n<![CDATA[shop]]>,<!-- billing, -->\n J&#252;rgen\n',
      '<description>a &amp; <b>b</b></description><tag>SECURITY</tag>',
    ),
  ),
};

type Row = readonly [content: Content, line: number | undefined, message: RegExp];

const WARNED: Readonly<Record<string, Row>> = {
  'a misspelled prefix': [`#\nkontki.access.clients = a`, 2, /mean kontiki\.access\.clients\?/],
  'an option of the JVM': [`-D${GAP}=7`, 1, /did you mean raft\.server\.log\.purge\.gap\?/],
  'a prefix of an application': [`hdds.ratis.${GAP}=7`, 1, /mean raft\.server\.log\.purge\.gap\?/],
  'a missing prefix': ['log.purge.gap=7', 1, /did you mean raft\.server\.log\.purge\.gap\?/],
  'upper case': ['RAFT_SERVER_LOG_PURGE_GAP=7', 1, /did you mean raft\.server\.log\.purge\.gap\?/],
  'a zero-width space in a key': [`\u200b${GAP}=7`, 1, /unknown key \\u200braft/],
  'a foreign key': ['\n\nshop.password=secret', 3, /shop\.password: Kontiki does not read it$/],
  'a key twice': [`${GAP}=1\n\n${GAP}=2`, 3, /set twice, on lines 1 and 3/],
  'a comment after a boolean': ['raft.server.log.unsafe-flush.enabled=true # x', 1, /neither/],
  'an empty boolean': ['raft.server.log.unsafe-flush.enabled=', 1, /is empty/],
  'a quoted host': ['kontiki.monitoring.host="localhost"', 1, /quotes/],
  'a variable that is not set': ['raft.server.storage.dir=${env.NONE}/a', 1, /is not set/],
  'a tilde': ['raft.server.storage.dir=~/a', 1, /~ is not expanded/],
  'a heading above full keys': [`[raft]\n${GAP}=7`, 1, /heading \[raft\] is ignored/],
  'a comment of INI': [`;${CLIENTS}=a`, 1, /begin a comment with #/],
  'a key alone': [CLIENTS, 1, /has no = and no value/],
  'both names of a key': [
    'raft.grpc.server.log-appender.connections=2\nraft.grpc.server.log.appender.connections=3',
    1,
    /is ignored, because its other name/,
  ],
  'an empty file': ['', undefined, /the file is empty/],
  'an empty XML value': [xml(property(GAP, '')), 2, /has no value/],
  'an XML key twice': [xml(property(GAP, '1'), property(GAP, '2')), 3, /on lines 2 and 3/],
  'a wrong declaration': [declared('ISO-8859-1') + XML_RULE, 1, /looks like UTF-8/],
};

const REFUSED: Readonly<Record<string, Row>> = {
  JSON: [`{\n "${GAP}": 7\n}`, 1, /JSON; the format is Java properties/],
  'nested YAML': ['# x\nraft:\n  server:\n    a: 1', 2, /YAML; the format is Java properties/],
  'a YAML list': [`${CLIENTS}:\n- shop`, 1, /YAML/],
  HOCON: ['raft {\n a = 1\n}', 1, /HOCON/],
  'a section': ['[kontiki.access]\nclients = "shop"', 2, /section \[kontiki\.access\] of line 1/],
  'a shell script': ['#!/bin/sh\nexport A=1', 2, /shell script/],
  'a block comment': [`/*\n${CLIENTS}=*\n*/`, 1, /block comment/],
  'a merge conflict': [`<<<<<<< HEAD\n${CLIENTS}=a\n=======\n${CLIENTS}=*`, 1, /merge conflict/],
  'a certificate': ['-----BEGIN CERTIFICATE-----\nMIIB', 1, /PEM/],
  'a binary file': [Uint8Array.of(0x1f, 0x8b, 8, 0), 1, /binary/],
  'a huge file': ['#'.repeat(2 ** 20 + 1), undefined, /at most 1 MiB/],
  'too many settings': ['a=1\n'.repeat(5_001), 5_001, /at most 5000 settings/],
  'UTF-16 after UTF-8': [joined(`${GAP}=7\n`, utf16(RULE)), 2, /mixes encodings/],
  'UTF-8 after UTF-16': [joined(utf16('\ufeff#\n'), `${CLIENTS}=a`), 2, /mixes UTF-16LE and/],
  'truncated UTF-16': [utf16(`\ufeff#\n${RULE}`).subarray(0, 21), 2, /not valid UTF-16LE/],
  'a line separator': [`# who\u2028${RULE}`, 1, /\\u2028 does not end a line/],
  'a Windows path': ['raft.server.storage.dir=C:\\data\\raft', 1, /reads as <C:data\\raft>/],
  'a malformed escape': ['\na=C:\\users', 2, /malformed \\uXXXX escape/],
  'a swallowed rule': [`a=C:\\\\b\\\n${RULE}`, 1, /kontiki\.access\.clients is not set/],
  'an invalid value': [`\n${GAP}=7 # why`, 2, /Failed to parse .*comment cannot follow/],
  'a comment after names': [`${CLIENTS}=shop # not: a, b`, 1, /comment cannot follow/],
  'a comment without a space': [`${CLIENTS}=shop#a, b`, 1, /comment cannot follow/],
  'a comment in a continuation': [`${CLIENTS}=shop,\\\n# a, b`, 1, /comment cannot follow/],
  'quoted names': [`${CLIENTS}="shop", "billing"`, 1, /quotes/],
  'smart quotes': [`${CLIENTS}=‘shop’`, 1, /quotes/],
  'smart quotes of windows-1252': [latin1(`${CLIENTS}=\x93shop\x94`), 1, /\\u0093/],
  'quotes from the environment': [`${CLIENTS}=\${env.QUOTED}`, 1, /from \$\{env\.QUOTED\}.*quotes/],
  'names from nowhere': [`${CLIENTS}=\${env.NONE}`, 1, /is not set/],
  'a shell variable': [`${CLIENTS}=$NAMES`, 1, /not expanded/],
  'brackets around names': [`${CLIENTS}=[a, b]`, 1, /no brackets/],
  semicolons: [`${CLIENTS}=a;b`, 1, /separated by commas/],
  'a distinguished name': [`${CLIENTS}=CN=shop,O=Acme`, 1, /common name alone/],
  'a zero-width space in a name': [`${CLIENTS}=sh\u200bop`, 1, /sh\\u200bop/],
  'a zero-width space in a rule': [`${CLIENTS}\u200b=shop`, 1, /access unrestricted/],
  'a rule in upper case': ['KONTIKI_ACCESS_PEERS=a', 1, /mean kontiki\.access\.peers\?/],
  'a misspelled rule': ['kontiki.acess.client=a', 1, /mean kontiki\.access\.clients\?/],
  'a rule as an option of the JVM': [`-D${CLIENTS}=a`, 1, /access unrestricted/],
  'a rule without a prefix': ['access.clients=a', 1, /access unrestricted/],
  'a TLS switch': ['raft.grpc.tls.enabled=true', 1, /would not turn on TLS/],
  'a TLS option': ['--tls-ca ca.pem', 1, /would not turn on TLS/],
  'truncated XML': [`<configuration>\n${property(GAP, '7')}`, 2, /malformed XML/],
  'an unknown entity': [xml(property(GAP, '&nbsp;')), 2, /undefined entity/],
  DOCTYPE: [`\n<!DOCTYPE c [\n<!ENTITY a "b">]>\n${xml()}`, 2, /DOCTYPE is not supported/],
  XInclude: [xml('<xi:include\n href="other.xml"/>'), 2, /<xi:include> \(XInclude\)/],
  'another root': ['<properties/>', 1, /unexpected element <properties>/],
  'a misspelled element': [xml('<property><name>a</name><valeu/></property>'), 2, /no "valeu"/],
  'two values': [xml(property(GAP, '1', '<value>2</value>')), 2, /a second <value>/],
  'properties in XML': [xml('', RULE), 3, /text outside/],
  'a property in a note': [xml(property('a', '1', `<tag>${XML_RULE}</tag>`)), 3, /<property>/],
  'a nameless property': [xml('<property><value>1</value></property>'), 2, /no <name>/],
  'a rule without a value': [xml(`<property name="${CLIENTS}"/>`), 2, /has no <value>/],
  'names on lines': [xml(property(CLIENTS, 'a\nb')), 2, /line break/],
  'a doubtful final': [xml(property(GAP, '1', '<final>yes</final>')), 2, /true or false/],
  'undeclared ISO 8859-1': [latin1(XML_RULE), 2, /not valid UTF-8/],
  'an unknown encoding': [declared('IBM037') + XML_RULE, 1, /IBM037 is not supported/],
};

describe('readConfigurationFile', () => {
  for (const [name, content] of Object.entries(READ)) {
    it(`reads ${name}`, () => {
      const { properties, warnings } = read(content);
      assert.deepEqual(properties.get(CLIENTS), ['shop', 'Jürgen']);
      assert.deepEqual(warnings, []);
    });
  }

  for (const [name, [content, line, message]] of Object.entries(WARNED)) {
    it(`warns of ${name}`, () => {
      const { warnings, properties } = read(content);
      const [warning = ''] = warnings;
      assert.equal(warnings.length, 1, warnings.join('\n'));
      assert.ok(
        warning.startsWith(line === undefined ? `${FILE}: ` : `${FILE}:${line}: `),
        warning,
      );
      assert.match(warning, message);
      assert.deepEqual(properties.takeWarnings(), []);
    });
  }

  for (const [name, [content, line, message]] of Object.entries(REFUSED)) {
    it(`refuses ${name}`, () => {
      assert.throws(() => read(content), {
        code: 'KONTIKI_CONFIG_FILE',
        file: FILE,
        line,
        message,
      });
    });
  }

  it('refuses a folder', () => {
    const expected = new ConfigurationFileError(folder, undefined, 'is a directory');
    assert.throws(() => readConfigurationFile(folder), expected);
  });

  it('accepts names that only resemble mistakes', () => {
    const names = ["O'Brien", 'Jane Doe', 'spiffe://a/b#c', '*.raft.example.com', '::1'];
    names.push('علی\u200cرضا', '👩\u200d🔬');
    assert.deepEqual(read(`${CLIENTS}=${names.join(',')}`).properties.get(CLIENTS), names);
  });

  it('reads binary prefixes', () => {
    const key = 'raft.server.log.segment.size.max';
    for (const text of ['16MiB', '16 Mi', '16384kib']) {
      assert.equal(read(`${key}=${text}`).properties.get(key), 16 * 1024 * 1024);
    }
  });

  it('treats an empty XML access rule as allowing nobody', () => {
    assert.deepEqual(read(xml(property(CLIENTS, ''))).properties.get(CLIENTS), []);
  });

  it("hands over an application's keys with their lines", () => {
    const content = xml(property('shop.base', '/a'), property('shop.dir', '${shop.base}/b'));
    const { properties, settings, warnings } = read(content, { applicationPrefixes: ['shop.'] });
    assert.equal(properties.getExpanded('shop.dir'), '/a/b');
    assert.equal(settings.get('shop.dir')?.line, 3);
    assert.deepEqual(warnings, []);
  });

  it('lets a later file override all but final settings', () => {
    const other = 'raft.server.snapshot.creation.gap';
    const later = join(folder, 'later');
    writeFileSync(FILE, xml(property(GAP, '1', '<final>true</final>'), property(other, '1')));
    writeFileSync(later, `${other}=2\n${GAP}=2`);
    const { properties, warnings } = readConfigurationFile([FILE, later]);
    assert.deepEqual([properties.get(GAP), properties.get(other)], [1, 2]);
    assert.deepEqual(warnings, [
      `${later}:2: ${GAP} is final at ${FILE}:2 and cannot be changed here; remove one of the two`,
    ]);
  });
});
