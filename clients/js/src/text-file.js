/** Reads a password, a certificate or a key as editors and Windows PowerShell save it. */
const { readFileSync } = require('node:fs');

/**
 * Returns the content without a byte-order mark. UTF-16 with such a mark becomes UTF-8.
 * @param {string} path
 */
function readTextFile(path) {
  const bytes = readFileSync(path);
  const head = bytes.toString('hex', 0, 3);
  if (head === 'efbbbf') return bytes.subarray(3);
  if (!/^(fffe|feff)/.test(head) || bytes.length % 2 === 1) return bytes;
  if (head.startsWith('feff')) bytes.swap16();
  return Buffer.from(bytes.toString('utf16le', 2));
}

module.exports = { readTextFile };
