import type * as Forge from 'node-forge';
import { messageOf } from '../../common/errors.js';
import { requirePackage } from '../../runtime/native-module.js';
import { unusable } from './errors.js';
import { type PemBlock, pemOf } from './pem.js';
import { passphraseError, type Source } from './source.js';

/**
 * Node's own `pfx` option will not do: it reads neither truststores nor the ciphers of older Java
 * and Windows versions, and it trusts every extra certificate of a keystore as a CA.
 */
function loadForge(): typeof Forge {
  return requirePackage('node-forge') as typeof Forge;
}

const WRONG_PASSPHRASE = /MAC could not be verified|wrong password|Failed to decrypt/;

/** The certificates and decrypted keys of a PKCS #12 store. Throws TlsConfigurationError. */
export function pkcs12BlocksOf(bytes: Buffer, source: Source): PemBlock[] {
  const forge = loadForge();
  try {
    const store = open(forge, bytes, source.passphrase ?? '');
    return store.safeContents
      .flatMap(({ safeBags }) => safeBags)
      .map((bag, index) => blockOf(forge, bag, `entry ${index + 1}`));
  } catch (error) {
    if (WRONG_PASSPHRASE.test(messageOf(error))) {
      throw passphraseError(source, 'an encrypted PKCS #12 store');
    }
    throw unusable(
      source.name,
      `is a PKCS #12 store that cannot be read (${messageOf(error)})`,
      'export it again, or convert it with `openssl pkcs12 -in FILE -nodes -out FILE.pem`',
    );
  }
}

function open(forge: typeof Forge, bytes: Buffer, passphrase: string): Forge.pkcs12.Pkcs12Pfx {
  const parse = () => forge.asn1.fromDer(bytes.toString('latin1'));
  try {
    return forge.pkcs12.pkcs12FromAsn1(parse(), passphrase);
  } catch (error) {
    const utf8 = Buffer.from(passphrase).toString('latin1');
    if (utf8 === passphrase || /MAC/.test(messageOf(error))) throw error;
    // The MAC takes a passphrase as UTF-16 and PBES2 as UTF-8, but the library passes one form to
    // both. The MAC was verified above, so decrypt without it.
    const store = parse();
    store.value = store.value.slice(0, 2);
    return forge.pkcs12.pkcs12FromAsn1(store, utf8);
  }
}

/** The library parses RSA keys and their certificates, and leaves the others as ASN.1. */
function blockOf({ asn1, pki }: typeof Forge, bag: Forge.pkcs12.Bag, position: string): PemBlock {
  const label = bag.type === pki.oids['certBag'] ? 'CERTIFICATE' : 'PRIVATE KEY';
  let value = bag.asn1;
  if (bag.cert) value = pki.certificateToAsn1(bag.cert);
  if (bag.key) value = pki.wrapRsaPrivateKey(pki.privateKeyToAsn1(bag.key));
  const base64 = Buffer.from(asn1.toDer(value).getBytes(), 'latin1').toString('base64');
  return { label, text: pemOf(label, base64), position };
}
