/** The third-party parts of a release, as a CycloneDX list and as one file of licence texts. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Libraries, Origin } from './libraries.ts';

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

const SNOWBALL_NOTICE = `It is compiled into multilingual-stemmer.

Copyright (c) 2001, Dr Martin Porter
Copyright (c) 2004,2005, Richard Boulton
Copyright (c) 2013, Yoshiki Shibukawa
Copyright (c) 2006-2025, Olly Betts
All rights reserved.

Redistribution and use in source and binary forms, with or without
modification, are permitted provided that the following conditions
are met:

  1. Redistributions of source code must retain the above copyright notice,
     this list of conditions and the following disclaimer.
  2. Redistributions in binary form must reproduce the above copyright notice,
     this list of conditions and the following disclaimer in the documentation
     and/or other materials provided with the distribution.
  3. Neither the name of the Snowball project nor the names of its contributors
     may be used to endorse or promote products derived from this software
     without specific prior written permission.

THIS SOFTWARE IS PROVIDED BY THE COPYRIGHT HOLDERS AND CONTRIBUTORS "AS IS" AND
ANY EXPRESS OR IMPLIED WARRANTIES, INCLUDING, BUT NOT LIMITED TO, THE IMPLIED
WARRANTIES OF MERCHANTABILITY AND FITNESS FOR A PARTICULAR PURPOSE ARE
DISCLAIMED. IN NO EVENT SHALL THE COPYRIGHT OWNER OR CONTRIBUTORS BE LIABLE FOR
ANY DIRECT, INDIRECT, INCIDENTAL, SPECIAL, EXEMPLARY, OR CONSEQUENTIAL DAMAGES
(INCLUDING, BUT NOT LIMITED TO, PROCUREMENT OF SUBSTITUTE GOODS OR SERVICES;
LOSS OF USE, DATA, OR PROFITS; OR BUSINESS INTERRUPTION) HOWEVER CAUSED AND ON
ANY THEORY OF LIABILITY, WHETHER IN CONTRACT, STRICT LIABILITY, OR TORT
(INCLUDING NEGLIGENCE OR OTHERWISE) ARISING IN ANY WAY OUT OF THE USE OF THIS
SOFTWARE, EVEN IF ADVISED OF THE POSSIBILITY OF SUCH DAMAGE.`;

const CARRIED_NOTICE = `The single executable carries unchanged copies of these shared libraries, and links to them at
run time. To use other versions, install them on the system and set APEX_LIBRARIES=system.
Nothing in APEX-KV's licence limits changing them, or reverse engineering to debug such changes.

A release has their complete source beside the executables, in apex-kv-vX.Y.Z-library-sources.tar.
Any other build has the libraries of the system that built it, and their source is that system's
source package of the name and version above. If you pass the executable on, pass on this file and
that source too.`;

/** Debian has the texts here. */
const COMMON_LICENCES = '/usr/share/common-licenses';

/** The folders of the packages that a node needs at run time. */
export function productionFolders(): string[] {
  const packages: Record<string, { dev?: boolean }> = readJson('package-lock.json').packages;
  return Object.keys(packages).filter((folder) => folder !== '' && !packages[folder]!.dev);
}

/** `nodeFolder` is where Node is installed or unpacked. Its LICENSE covers the libraries inside Node too. */
export function partsOf(
  nodeFolder: string,
  compilerVersion: string,
  libraries: Libraries | null,
): Part[] {
  const { node: version } = process.versions;
  const text = nodeLicence(nodeFolder);
  return [
    { name: 'node', version, licence: 'MIT', purl: `pkg:generic/node@${version}`, text },
    ...(libraries === null ? [] : carriedParts(libraries)),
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
    {
      name: 'snowball',
      version: '3.1.1',
      licence: 'BSD-3-Clause',
      purl: 'pkg:generic/snowball@3.1.1',
      text: SNOWBALL_NOTICE,
    },
    ...[...productionFolders(), ...DASHBOARD_FOLDERS].map(npmPart),
  ];
}

/** An installation may lack the file, or share its folder with another program's licence. */
function nodeLicence(folder: string): string {
  const file = join(folder, 'LICENSE');
  const text = existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
  if (text.startsWith('Node.js is licensed')) return text;
  return `See https://github.com/nodejs/node/blob/${process.version}/LICENSE`;
}

export function carriedParts({ glibc, gcc }: Libraries): Part[] {
  return [
    carriedPart(glibc, {
      files: 'The GNU C Library: its dynamic loader, libc, libm, libdl and libpthread.',
      licence: 'LGPL-2.1-or-later',
      text: 'LGPL-2.1',
    }),
    carriedPart(gcc, {
      files: "GCC's run-time libraries: libstdc++, libgcc_s and libatomic.",
      licence: 'GPL-3.0-or-later WITH GCC-exception-3.1',
      text: 'GPL-3',
    }),
  ];
}

function carriedPart(
  { name, version, copyright }: Origin,
  { files, licence, text }: { files: string; licence: string; text: string },
): Part {
  const paths = [copyright, join(COMMON_LICENCES, text)];
  const texts = paths.flatMap((it) =>
    it !== null && existsSync(it) ? readFileSync(it, 'utf8') : [],
  );
  const notice = `${files}\nCopyright Free Software Foundation, Inc. and others. See https://www.gnu.org/licenses/`;
  const purl = `pkg:generic/${name}@${encodeURIComponent(version)}`;
  return { name, version, licence, purl, text: [notice, CARRIED_NOTICE, ...texts].join('\n\n') };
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
