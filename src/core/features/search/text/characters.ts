/**
 * The role of each character beyond ASCII when text is split into words. The tables list code points in
 * hexadecimal. Stored indexes depend on them, so they never change. A regular expression cannot replace
 * them, because its classes depend on the Unicode version of the engine.
 */

export const ROLE = { LETTER: 0, SEPARATOR: 1, PAIRED: 2, INVISIBLE: 3 } as const;

/** The punctuation, symbols, blanks and controls of Unicode 14.0, and short unassigned gaps among them. */
const SEPARATORS = `
  80-a9 ab-ac ae-b1 b4 b6-b8 bb bf d7 f7 2c2-2c5 2d2-2df 2e5-2eb 2ed 2ef-2ff 375 37e 384-385 387 3f6
  482 55a-55f 589-58f 5be 5c0 5c3 5c6 5f3-5f4 606-60f 61b 61d-61f 66a-66d 6d4 6de 6e9 6fd-6fe
  700-70d 7f6-7f9 7fe-7ff 830-83e 85e 888 964-965 970 9f2-9f3 9fa-9fb 9fd a76 af0-af1 b70 bf3-bfa
  c77 c7f c84 d4f d79 df4 e3f e4f e5a-e5b f01-f17 f1a-f1f f34 f36 f38 f3a-f3d f85 fbe-fc5 fc7-fda
  104a-104f 109e-109f 10fb 1360-1368 1390-1399 1400 166d-166e 1680 169b-169c 16eb-16ed 1735-1736
  17d4-17d6 17d8-17db 1800-180a 1940-1945 19de-19ff 1a1e-1a1f 1aa0-1aa6 1aa8-1aad 1b5a-1b6a
  1b74-1b7e 1bfc-1bff 1c3b-1c3f 1c7e-1c7f 1cc0-1cc7 1cd3 1fbd 1fbf-1fc1 1fcd-1fcf 1fdd-1fdf
  1fed-1fef 1ffd-200b 2010-2029 202f-205f 207a-207e 208a-208e 20a0-20c0 2100-2101 2103-2106
  2108-2109 2114 2116-2118 211e-2123 2125 2127 2129 212e 213a-213b 2140-2144 214a-214d 214f
  218a-244a 249c-24e9 2500-25ff 27c0-2bff 2ce5-2cea 2cf9-2cfc 2cfe-2cff 2d70 2e00-2e2e 2e30-2e5d
  2ff0-3004 3008-3020 3030 3036-3037 303d-303f 30a0 30fb 3200-321e 322a-3247 3250 3260-327f
  328a-32b0 32c0-33ff 4dc0-4dff a490-a4c6 a4fe-a4ff a60d-a60f a673 a67e a6f2-a716 a720-a721
  a789-a78a a828-a82b a836-a839 a874-a877 a8ce-a8cf a8f8-a8fa a8fc a92e-a92f a95f a9c1-a9cd
  a9de-a9df aa5c-aa5f aa77-aa79 aade-aadf aaf0-aaf1 ab5b ab6a-ab6b abeb fb29 fbb2-fbc2 fd3e-fd4f
  fdcf fdfc-fdff fe10-fe19 fe30-fe6b ff01-ff0f ff1a-ff20 ff3b-ff40 ff5b-ff65 ffe0-ffee fffc-fffd
  10100-10102 10137-1013f 10179-10189 1018c-101a0 101d0-101fc 1039f 103d0 1056f 10857 10877-10878
  1091f 1093f 10a50-10a58 10a7f 10ac8 10af0-10af6 10b39-10b3f 10b99-10b9c 10ead 10f55-10f59
  10f86-10f89 11047-1104d 110bb-110bc 110be-110c1 11140-11143 11174-11175 111c5-111c8 111cd 111db
  111dd-111df 11238-1123d 112a9 1144b-1144f 1145a-1145d 114c6 115c1-115d7 11641-11643 11660-1166c
  116b9 1173c-1173f 1183b 11944-11946 119e2 11a3f-11a46 11a9a-11a9c 11a9e-11aa2 11c41-11c45
  11c70-11c71 11ef7-11ef8 11fd5-11fff 12470-12474 12ff1-12ff2 16a6e-16a6f 16af5 16b37-16b3f
  16b44-16b45 16e97-16e9a 16fe2 1bc9c 1bc9f 1cf50-1cfc3 1d000-1d164 1d16a-1d16c 1d183-1d184
  1d18c-1d1a9 1d1ae-1d241 1d245 1d300-1d356 1d6c1 1d6db 1d6fb 1d715 1d735 1d74f 1d76f 1d789 1d7a9
  1d7c3 1d800-1d9ff 1da37-1da3a 1da6d-1da74 1da76-1da83 1da85-1da8b 1e14f 1e2ff 1e95e-1e95f 1ecac
  1ecb0 1ed2e 1eef0-1eef1 1fb00-1fbca`;

/** Han, kana, Hangul, Thai, Lao, Khmer, Myanmar and emoji, whose words have no blanks around them. */
const PAIRED = `
  e01-e3a e40-e4e e81-ecd 1000-103f 1100-11ff 1780-17d3 2600-27bf 2e80-2fdf 3005-3007 3021-3029
  3031-3035 3038-303c 3041-309f 30a1-30fa 30fc-31ff 3400-4dbf 4e00-9fff a960-a97f ac00-d7ff
  f900-faff ff66-ffdc 1aff0-1b2ff 1f000-1faff 20000-3ffff`;

/** The soft hyphen, joiners, marks of direction and variation selectors. */
const INVISIBLE = 'ad 34f 61c 200c-200f 202a-202e 2060-206f fe00-fe0f feff';

const POINTS = 0x40000;
/** The tags and variation selectors of plane 14 are the only later characters that are no letters. */
const LATE_INVISIBLE = { FROM: 0xe0000, TO: 0xe01f0 } as const;

/** The role of each code point. The first use fills it. */
let roles: Uint8Array | null = null;

function allRoles(): Uint8Array {
  const all = new Uint8Array(POINTS);
  for (const [index, table] of [SEPARATORS, PAIRED, INVISIBLE].entries()) {
    for (const range of table.trim().split(/\s+/)) {
      const [first, last = first] = range.split('-').map((digits) => Number.parseInt(digits, 16));
      all.fill(ROLE.SEPARATOR + index, first, last! + 1);
    }
  }
  return all;
}

/** The role of the character that has 2 to 4 `bytes` at `at`. The text has one character for each byte. */
export function roleOf(text: string, at: number, bytes: number): number {
  let point = text.charCodeAt(at) & (0x7f >>> bytes);
  for (let n = 1; n < bytes; n++) point = (point << 6) | (text.charCodeAt(at + n) & 0x3f);
  roles ??= allRoles();
  if (point < POINTS) return roles[point]!;
  return point >= LATE_INVISIBLE.FROM && point < LATE_INVISIBLE.TO ? ROLE.INVISIBLE : ROLE.LETTER;
}
