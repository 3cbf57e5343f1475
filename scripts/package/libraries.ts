/**
 * Finds the shared libraries that an executable carries: glibc, and GCC's run-time libraries.
 *
 * A release takes them from Debian's packages, for both processors. Their licences ask that the
 * source goes with them, and Debian has it for exactly these versions
 * (docs/internals/releasing.md).
 */
import { globSync, lstatSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, isAbsolute, join } from 'node:path';
import { platformName } from '../../src/runtime/native/platform.ts';
import { PLATFORMS } from './helpers.ts';
import { isInstalled, run } from './run.ts';

/** A project that some of the libraries come from. */
export interface Origin {
  /** That of the source package, if the system has such packages. */
  readonly name: string;
  readonly version: string;
  /** The file with Debian's list of its authors and licences, or null. */
  readonly copyright: string | null;
}

export interface Libraries {
  /** Takes a name such as `libc.so.6`. */
  readonly pathOf: (name: string) => string;
  readonly glibc: Origin;
  readonly gcc: Origin;
}

const PACKAGES = ['libc6', 'libstdc++6', 'libgcc-s1', 'libatomic1'];
const SOURCE_FORMAT = `--showformat=\${source:Package} \${source:Version}\n`;

/** Before this version, glibc loads further libraries to resolve a name. */
const GLIBC_MINOR_MIN = 34;

/** This machine's libraries. Null: the launcher cannot carry them. */
export function hostLibraries(): Libraries | null {
  if (!PLATFORMS.some(({ name }) => name === platformName())) return null;
  const glibc = run('getconf', ['GNU_LIBC_VERSION']).trim().split(' ')[1]!;
  if (Number(glibc.split('.')[1]) < GLIBC_MINOR_MIN) return null;
  if (!isInstalled('dpkg-query')) {
    const gcc = run('c++', ['-dumpfullversion', '-dumpversion']).trim();
    return {
      pathOf: compilersLibrary,
      glibc: { name: 'glibc', version: glibc, copyright: null },
      gcc: { name: 'gcc', version: gcc, copyright: null },
    };
  }
  const installed = (name: string) =>
    originOf(run('dpkg-query', ['--show', SOURCE_FORMAT, name]), `/usr/share/doc/${name}`);
  return { pathOf: packagedLibrary, glibc: installed('libc6'), gcc: installed('libstdc++6') };
}

function compilersLibrary(name: string): string {
  const path = run('c++', [`-print-file-name=${name}`]).trim();
  if (!isAbsolute(path)) throw new Error(`c++ does not find ${name}. Install that library`);
  return path;
}

/**
 * The licences name the system's packages, so the files must be theirs. A compiler from elsewhere
 * has its own copies, and may have redirected the packages' links to them.
 */
function packagedLibrary(name: string): string {
  const path = run('dpkg-query', ['--listfiles', ...PACKAGES])
    .split('\n')
    .filter((it) => basename(it).replace(/(\.\d+){2}$/, '') === name || basename(it) === name)
    .find((it) => lstatSync(it).isFile());
  if (path === undefined) throw new Error(`none of ${PACKAGES.join(', ')} has ${name}`);
  return path;
}

function originOf(line: string, documents: string): Origin {
  const [name, version] = line.split(/\s/) as [string, string];
  const [copyright = null] = globSync(join(documents, 'copyright'));
  return { name, version, copyright };
}

/** The Debian archive of this machine. It keeps its own lists in `folder`, so it needs no root. */
export class DebianArchive {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(join(folder, 'lists/partial'), { recursive: true });
    const format = ['--format', '$(REPO_URI) $(RELEASE)'];
    const filter = ['Origin: Debian', 'Identifier: Packages', 'Component: main'];
    const found = run('apt-get', ['indextargets', ...format, ...filter]).match(/.+/g);
    if (found === null) throw new Error('apt knows no Debian archive. Run `apt-get update`');
    const architectures = PLATFORMS.map(({ debian }) => debian).join(',');
    const lines = [...new Set(found)].map(
      (it) => `deb [arch=${architectures}] ${it} main\ndeb-src ${it} main\n`,
    );
    writeFileSync(join(folder, 'sources.list'), lines.join(''));
    this.#apt(folder, 'update', '--error-on=any');
  }

  /** For each of `PLATFORMS`. All come from the same sources. */
  libraries(): Libraries[] {
    const all = PLATFORMS.map(({ debian }) => this.#librariesFor(debian));
    const versions = new Set(all.map(({ glibc, gcc }) => `${glibc.version} and ${gcc.version}`));
    if (versions.size === 1) return all;
    throw new Error(
      `Debian's libraries differ by processor: ${[...versions].join('; ')}. Try later`,
    );
  }

  #librariesFor(architecture: string): Libraries {
    const root = join(this.#folder, architecture);
    mkdirSync(root);
    const unpack = (name: string): string => {
      this.#apt(root, 'download', `${name}:${architecture}`);
      const file = join(root, globSync(`${name}_*.deb`, { cwd: root })[0]!);
      run('dpkg-deb', ['--extract', file, root]);
      return run('dpkg-deb', ['--show', SOURCE_FORMAT, file]);
    };
    const [glibc, gcc] = PACKAGES.map(unpack) as [string, string];
    // This has the copyright file of GCC's libraries.
    unpack(`${gcc.split(' ')[0]}-base`);
    return {
      pathOf: (name) => {
        const [path] = globSync(`${root}/{,usr/}lib/*-linux-gnu/${name}`);
        if (path === undefined) throw new Error(`none of ${PACKAGES.join(', ')} has ${name}`);
        return realpathSync(path);
      },
      glibc: originOf(glibc, join(root, 'usr/share/doc/libc6')),
      gcc: originOf(gcc, join(root, 'usr/share/doc/libstdc++6')),
    };
  }

  /** Saves the source packages, with Debian's patches and build scripts. */
  saveSources({ glibc, gcc }: Libraries, folder: string): void {
    mkdirSync(folder);
    const specs = [glibc, gcc].map(({ name, version }) => `${name}=${version}`);
    this.#apt(folder, 'source', '--download-only', '--only-source', ...specs);
  }

  #apt(cwd: string, ...words: string[]): void {
    const settings = [
      `Dir::Etc::SourceList=${join(this.#folder, 'sources.list')}`,
      'Dir::Etc::SourceParts=/dev/null',
      `Dir::State::Lists=${join(this.#folder, 'lists')}`,
      'Dir::State::Status=/dev/null',
      `Dir::Cache=${this.#folder}`,
      'Acquire::Languages=none',
      ...PLATFORMS.map(({ debian }) => `APT::Architectures::=${debian}`),
    ];
    run('apt-get', [...settings.flatMap((it) => ['-o', it]), ...words], { cwd });
  }
}
