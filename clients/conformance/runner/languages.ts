/**
 * The commands of each ecosystem, as shell scripts. They run in the client's folder, except for
 * `installs` and `snippet`, which run in an empty one.
 */
import { join } from 'node:path';
import { BUILT, ROOT } from './shell.ts';

export type Command = readonly string[];

export interface Language {
  /** Also its folder in clients/. */
  readonly name: string;
  readonly programs: readonly string[];
  /** Where to get them. */
  readonly toolchain: string;
  readonly test: string;
  /** Downloads and compiles what `test` needs, and runs no test. */
  readonly buildTests: string;
  readonly buildDrivers: string;
  /** By the name of their column in the manual. */
  readonly drivers: Readonly<Record<string, Command>>;
  /** Each installs the client as its users do, and runs the quick start with `$ADDRESS`. */
  readonly installs: Readonly<Record<string, string>>;
  /** Makes a program of the file `$SNIPPET`, and writes the command that runs it to `run`. */
  readonly snippet: string;
  readonly buildBenchmarks: string;
  /** Those of the drivers' names that have one. */
  readonly benchmarks: Readonly<Record<string, Command>>;
  readonly redisClient: string;
}

const client = (path: string): string => join(ROOT, 'clients', path);

const JAVASCRIPT: Language = {
  name: 'js',
  programs: ['node', 'npm'],
  toolchain: 'Node 26 or newer',
  // The project's own `npm test` checks the types.
  test: 'npm test --ignore-scripts',
  buildTests: '',
  buildDrivers: '',
  drivers: { JavaScript: ['node', client('js/tools/driver.js')] },
  installs: {
    'npm install of a tarball': `
      npm pack --silent "$ROOT/clients/js" >&2
      echo '{}' > package.json
      npm install --silent --no-audit ./apex-kv-client-*.tgz >&2
      node -e 'require("apex-kv-client").ApexClient.name'
      cp "$ROOT/clients/js/examples/quickstart.mjs" .
      node quickstart.mjs "$ADDRESS"`,
  },
  snippet: `
    { echo '(async () => {'; cat "$SNIPPET"; echo 'console.log(val); })()'; } > main.js
    echo 'cd "$ROOT" && node - < "$OLDPWD/main.js"' > run`,
  buildBenchmarks: 'npm install --silent --no-audit --prefix "$BUILT/js" ioredis@6',
  benchmarks: {
    JavaScript: ['env', `NODE_PATH=${BUILT}/js/node_modules`, 'node', client('js/tools/bench.js')],
  },
  redisClient: 'ioredis',
};

const GO_GET = `
  go mod init example
  go mod edit -replace "apexkv=$ROOT/clients/go"
  go get apexkv`;

const GO: Language = {
  name: 'go',
  programs: ['go'],
  toolchain: 'Go 1.27, from https://go.dev/dl',
  test: 'test -z "$(gofmt -l . | tee /dev/stderr)"; go vet ./...; go test -race ./...',
  buildTests: 'go vet ./...; go test -race -run ^$ ./...',
  buildDrivers: 'go build -o "$BUILT/go-driver" ./internal/driver',
  drivers: { Go: [join(BUILT, 'go-driver')] },
  installs: {
    'go get with a replace': `${GO_GET}
      cp "$ROOT/clients/go/examples/quickstart/main.go" .
      go run . "$ADDRESS"`,
  },
  snippet: `${GO_GET}
    { echo 'package main; import ("apexkv"; "fmt"); func main() {'; cat "$SNIPPET"
      echo 'if err == nil { fmt.Println(val) } }'; } > main.go
    go build -o main .
    echo ./main > run`,
  buildBenchmarks: 'cd bench; go build -o "$BUILT/go-bench" .',
  benchmarks: { Go: [join(BUILT, 'go-bench')] },
  redisClient: 'go-redis',
};

const pythonWith = (extra: string): string => `
  test -x "$BUILT/venv/bin/pip" || python3 -m venv "$BUILT/venv"
  . "$BUILT/venv/bin/activate"
  pip install --quiet --editable '.[${extra}]'`;

/** pip builds inside the folder that it installs, so it gets a copy. */
const pipInstall = (source: string): string => `
  mkdir -p checkout/clients/python
  (cd "$ROOT/clients/python" && tar -c --exclude '.*_cache' --exclude __pycache__ .) |
    tar -x -C checkout/clients/python
  git -C checkout init --quiet
  git -C checkout add .
  git -C checkout -c user.name=test -c user.email=test@localhost commit --quiet -m test
  python3 -m venv --without-pip venv
  python3 -m pip --python venv/bin/python install --quiet "${source}" >&2
  rm -rf checkout
  cp "$ROOT/clients/python/examples/quickstart.py" .
  venv/bin/python quickstart.py "$ADDRESS"`;

const withAsync = (names: readonly [string, string], command: Command) => ({
  [names[0]]: command,
  [names[1]]: [...command, '--async'],
});

const PYTHONS = ['Python', 'Python, asyncio'] as const;

const PYTHON: Language = {
  name: 'python',
  programs: ['python3', 'git'],
  toolchain: 'Python 3.15 or newer with venv and pip, and git',
  test: `${pythonWith('dev')}; pytest --quiet; mypy; ruff check; ruff format --check`,
  buildTests: pythonWith('dev'),
  buildDrivers: '',
  drivers: withAsync(PYTHONS, ['python3', client('python/tools/driver.py')]),
  installs: {
    'pip install from the folder': pipInstall('./checkout/clients/python'),
    'pip install from a git URL': pipInstall(
      'git+file://$PWD/checkout#subdirectory=clients/python',
    ),
  },
  snippet: `
    { cat "$SNIPPET"; echo 'print(value)'; } > main.py
    echo 'cd "$ROOT" && python3 - < "$OLDPWD/main.py"' > run`,
  buildBenchmarks: pythonWith('bench'),
  benchmarks: withAsync(PYTHONS, [join(BUILT, 'venv/bin/python'), client('python/tools/bench.py')]),
  redisClient: 'redis-py',
};

/** The programs share one build of the library. */
const cargoAdd = (name: string): string => `
  export CARGO_TARGET_DIR="$BUILT/rust" CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=0
  cargo init --quiet --vcs none --name ${name}
  cargo add --quiet --path "$ROOT/clients/rust"`;

/** `cargo clippy` would go through all dependencies again. So Clippy is the compiler of our own crates. */
const WITH_CLIPPY = 'export RUSTC_WORKSPACE_WRAPPER=clippy-driver CARGO_INCREMENTAL=0';

const RUST: Language = {
  name: 'rust',
  programs: ['cargo', 'clippy-driver', 'cargo-fmt'],
  toolchain: 'Rust 1.100 with clippy and rustfmt, from https://rustup.rs',
  test: `${WITH_CLIPPY}
    cargo test --quiet --all-features
    warnings=$(cargo test --quiet --all-features --no-run 2>&1)
    test -z "$warnings" || { echo "$warnings"; exit 1; }
    cargo fmt --all --check`,
  buildTests: `${WITH_CLIPPY}; cargo test --quiet --all-features --no-run`,
  buildDrivers: `${WITH_CLIPPY}; cargo build --quiet -p tools --bin driver`,
  drivers: withAsync(['Rust', 'Rust, tokio'], [client('rust/target/debug/driver')]),
  installs: {
    'cargo add --path': `${cargoAdd('quickstart')}
      cp "$ROOT/clients/rust/examples/quickstart.rs" src/main.rs
      cargo run --quiet -- "$ADDRESS"
      # Without the feature, a wish for TLS is an error.
      APEX_TLS=on "$CARGO_TARGET_DIR/debug/quickstart" "$ADDRESS" 2>&1 | grep -q 'with the feature'`,
  },
  snippet: `${cargoAdd('snippet')}
    { echo 'use apex_kv::ApexClient; fn main() -> Result<(), apex_kv::Error> {'; cat "$SNIPPET"
      echo 'println!("{}", val.unwrap_or_default()); Ok(()) }'; } > src/main.rs
    cargo build --quiet
    cp "$CARGO_TARGET_DIR/debug/snippet" .
    echo ./snippet > run`,
  buildBenchmarks: 'cargo build --quiet --release -p tools --features redis --bin bench',
  benchmarks: { Rust: [client('rust/target/release/bench')] },
  redisClient: 'redis-rs',
};

export const LANGUAGES: readonly Language[] = [JAVASCRIPT, GO, PYTHON, RUST];

export const folderOf = ({ name }: Language): string => client(name);
