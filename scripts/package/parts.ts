/** The third-party parts of a release, as a CycloneDX list and as one file of licence texts. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Part {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly licence: string;
  readonly purl: string;
  readonly text: string;
}

/** Dev packages whose code is in the built dashboard. */
const DASHBOARD_FOLDERS = ['node_modules/preact', 'node_modules/uplot'];

const LUA_NOTICE = `Copyright (C) 1994-2012 Lua.org, PUC-Rio. See https://www.lua.org/license.html
It is compiled into wasmoon-lua5.1, whose MIT terms below apply to it too. So are parts of musl
(Copyright Rich Felker and others) and of Emscripten (Copyright its authors), both under MIT.`;

/** The folders of the packages that a node needs at run time. */
export function productionFolders(): string[] {
  const packages: Record<string, { dev?: boolean }> = readJson('package-lock.json').packages;
  return Object.keys(packages).filter((folder) => folder !== '' && !packages[folder]!.dev);
}

/** `nodeFolder` is Node's unpacked npm package. Its LICENSE covers the libraries inside Node too. */
export function partsOf(nodeFolder: string, compilerVersion: string): Part[] {
  const node = npmPart(nodeFolder);
  return [
    { ...node, name: 'node', purl: `pkg:generic/node@${node.version}` },
    {
      name: 'libstdc++',
      version: compilerVersion,
      licence: 'GPL-3.0-or-later WITH GCC-exception-3.1',
      purl: `pkg:generic/gcc@${compilerVersion}`,
      text: 'Linked into the native helper. See https://www.gnu.org/licenses/gcc-exception-3.1.html',
    },
    {
      name: 'lua',
      version: '5.1.5',
      licence: 'MIT',
      purl: 'pkg:generic/lua@5.1.5',
      text: LUA_NOTICE,
    },
    ...[...productionFolders(), ...DASHBOARD_FOLDERS].map(npmPart),
  ];
}

function npmPart(folder: string): Part {
  const { name, version, license } = readJson(join(folder, 'package.json'));
  if (typeof license !== 'string') throw new Error(`${folder}/package.json names no licence`);
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|notice)/i.test(file))
    .map((file) => readFileSync(join(folder, file), 'utf8').trim());
  const text =
    texts.join('\n\n') ||
    `The package has no licence file. It declares ${license}; see its sources.`;
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { name, version, licence: license, purl, text };
}

export function licenceTexts(parts: readonly Part[]): string {
  const heading = ({ name, version, licence }: Part): string => `${name} ${version} (${licence})`;
  const sections = parts.map((part) => `${'='.repeat(80)}\n${heading(part)}\n\n${part.text}`);
  return `${[parts.map(heading).join('\n'), ...sections].join('\n\n')}\n`;
}

export function billOfMaterials(version: string, parts: readonly Part[]): string {
  const bill = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { type: 'application', name: 'apex-kv', version } },
    components: parts.map(({ name, version, purl, licence }) => ({
      type: 'library',
      name,
      version,
      purl,
      licenses: [{ expression: licence }],
    })),
  };
  return `${JSON.stringify(bill, null, 2)}\n`;
}

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
