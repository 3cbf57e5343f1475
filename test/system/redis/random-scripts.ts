/**
 * Draws scripts for every library function, conversion and kind of error. They avoid the
 * differences in docs/reference/lua.md.
 */
import { quote, RandomLuaValues } from './random-lua-values.ts';

/** `show` spells values with their types and all digits. Tables have their keys in order. */
const SHOW = `local function one(v, digits)
  if type(v) == 'number' then return v ~= v and 'nan' or string.format(digits, v) end
  if type(v) == 'string' then return '"' .. v .. '"' end
  if type(v) ~= 'table' then return type(v) == 'boolean' and tostring(v) or type(v) end
  local parts = {}
  for k, x in pairs(v) do parts[#parts + 1] = one(k, digits) .. '=' .. one(x, digits) end
  table.sort(parts)
  return '{' .. table.concat(parts, ',') .. '}'
end
local function show(...) return select('#', ...) .. one({...}, '%.17g') end
local function about(...) return one({...}, '%.11g') end
`;

/** Parameters are letters, which `#argument` explains. */
const SIGNATURES: Readonly<Record<string, string>> = {
  ...{ assert: 'vs', getmetatable: 'l', next: 'l', rawequal: 'aa', rawget: 'li', rawset: 'liv' },
  ...{ select: 'iaa', setmetatable: 'll', tonumber: 'a', tostring: 'a', type: 'v', unpack: 'lii' },
  ...{ 'string.byte': 'sii', 'string.char': 'ii', 'string.len': 's', 'string.lower': 's' },
  ...{ 'string.upper': 's', 'string.reverse': 's', 'string.rep': 'si', 'string.sub': 'sii' },
  ...{ 'string.find': 'spi', 'string.match': 'spi', 'string.gsub': 'spsi', 'table.concat': 'lsii' },
  ...{ 'table.getn': 'l', 'table.maxn': 'l', 'table.remove': 'li', 'table.setn': 'li' },
  ...{ 'math.abs': 'n', 'math.ceil': 'n', 'math.floor': 'n', 'math.fmod': 'nn', 'math.mod': 'nn' },
  ...{ 'math.frexp': 'n', 'math.ldexp': 'ni', 'math.max': 'nnn', 'math.min': 'nnn' },
  ...{ 'math.modf': 'n', 'math.sqrt': 'n', 'math.deg': 'n', 'math.rad': 'n' },
  ...{ 'bit.tobit': 'n', 'bit.bnot': 'n', 'bit.bswap': 'n', 'bit.tohex': 'ni', 'bit.band': 'nnn' },
  ...{ 'bit.bor': 'nnn', 'bit.bxor': 'nnn', 'bit.lshift': 'ni', 'bit.rshift': 'ni' },
  ...{ 'bit.arshift': 'ni', 'bit.rol': 'ni', 'bit.ror': 'ni' },
  ...{ 'cjson.encode': 'v', 'cjson.decode': 'j', 'cmsgpack.pack': 'vv', 'cmsgpack.unpack': 'm' },
  ...{ 'cmsgpack.unpack_one': 'mi', 'cmsgpack.unpack_limit': 'mii' },
  ...{ 'struct.size': 'f', 'struct.unpack': 'gbi' },
  ...{ 'redis.sha1hex': 'a', 'redis.error_reply': 's', 'redis.status_reply': 's' },
  ...{ 'redis.log': 'isa', 'redis.setresp': 'i', 'redis.set_repl': 'i', 'redis.debug': 'v' },
  ...{ 'redis.breakpoint': '', 'redis.replicate_commands': '' },
};
const APPROXIMATE = 'acos asin atan atan2 cos cosh exp log log10 pow sin sinh tan tanh'.split(' ');
const JSON_OPTIONS = [
  ...['encode_sparse_array', 'encode_max_depth', 'decode_max_depth', 'encode_number_precision'],
  ...['encode_keep_buffer', 'encode_invalid_numbers', 'decode_invalid_numbers'],
];

/** `$` and a letter stands for an argument. */
const TEMPLATES = [
  'local t = $l table.insert(t, $i, $a) table.insert(t, $a) return show(t)',
  'local t = $l table.sort(t) return show(t)',
  'local t = $l table.sort(t, function(a, b) return tostring(a) > tostring(b) end) return show(t)',
  'local r = {} table.foreach($l, function(k, v) r[k] = v end) return show(r)',
  'return show(table.foreachi($l, function(k, v) if k > 1 then return v end end))',
  'local r = {} for a, b in string.gmatch($s, $p) do r[#r + 1] = {a, b} end return show(r)',
  'return show(string.gfind($s, $p)())',
  'return show(($s):gsub($p, function(x) return #tostring(x) end))',
  'return show(($s):sub($i, 2^40), ($s):find($s, 1, true), #string.dump(show) > 0)',
  'local r = {} for k, v in ipairs($l) do r[k] = v end for k in pairs($v) do r[#r + 1] = k end return show(r)',
  'return show(tonumber($s, 16), tonumber($s, 36), tonumber($s, $i))',
  'return show($a + $a, ($n) % ($n), ($n) / ($n), -($n))',
  'return show(($a) .. ($a))',
  'return show(($a) < ($a), ($a) == ($a), #($v))',
  'return {0/0 .. "", -(0/0) .. "", 0/0, redis.call("echo", 0/0), cmsgpack.pack(0/0), {double = 0/0}}',
  'math.randomseed($n) return show(math.random(), math.random($i), math.random($i, $i))',
  'math.randomseed($i) return show(math.random(1e9), math.random(1, 2, 3))',
  'return show(type(collectgarbage("count")), collectgarbage(), type(gcinfo()), collectgarbage($s))',
  'return show(pcall(error, $v))',
  'return show(pcall(error, {err = $a}))',
  'return show(pcall(redis.call, "nosuch"))',
  'return show(xpcall(function() return ($a)() end, function(e) return {e} end))',
  'return show(xpcall(error, error))',
  'error($a, $i)',
  'error({err = "MINE " .. $s})',
  'error(redis.error_reply($s))',
  'local function f()\nreturn ($v).x.y\nend\n\nreturn 1 + f()',
  'local function f() return 1 + f() end return show(pcall(f))',
  'local function f() return string.gsub("a", "a", f) end return show(pcall(f))',
  'return show(loadstring("return 1 + " .. $s))',
  'return loadstring("return 1 + " .. $s, $s)()',
  'return show(loadstring("\\27Lua"))',
  'local t, n = {"return ", $s, $n}, 0 return show(load(function() n = n + 1 return t[n] end))',
  'local n = 0 return load(function() n = n + 1 return ({"error(", "\'x\')"})[n] end, $s)()',
  'local c = coroutine.create(function(a) error(coroutine.yield(a, redis.sha1hex(a))) end) ' +
    'return show({coroutine.resume(c, $s)}, coroutine.status(c), coroutine.running(), coroutine.resume(c, $s))',
  'return coroutine.wrap(function(a) pcall(coroutine.yield, 1) return redis.call("echo", a) end)($a)',
  'local t = setmetatable({}, {__index = function(_, k) return k end, __newindex = _G}) t[t[$s]] = 1',
  'return show(unpack({}, 1, 1e6))',
  'return show(_VERSION, cjson._NAME, cjson._VERSION, cmsgpack._VERSION, math.pi, math.huge, ' +
    'redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING, redis.REPL_ALL, ' +
    'redis.REPL_AOF, redis.REPL_NONE, redis.REPL_REPLICA, redis.REPL_SLAVE)',
  'return show(KEYS, ARGV, cjson.decode("null") == cjson.null, cjson.encode({cjson.null, type}))',
  'KEYS[1] = $a ARGV.x = 1 return show(KEYS, ARGV)',
  'local t = {} t[1] = t return {cmsgpack.pack(t), cjson.encode(t)}',
  'return #cjson.decode(("["):rep(999 + $i) .. ("]"):rep(999 + $i))',
  'return show(cmsgpack.unpack(cmsgpack.pack($v, $v)))',
  'return redis.sha1hex(cmsgpack.pack(("x"):rep(65535 + $i), {("x"):rep(17):byte(1, -1)}))',
  'return show(cjson.decode(cjson.encode($v)))',
  'return show(redis.acl_check_cmd("get", $a), redis.acl_check_cmd($s))',
  'return show(redis.call("echo", $n), redis.pcall("echo", $v), redis.pcall(), redis.pcall($s))',
  ...['x = 1', 'return x', 'return _G[$v]', 'redis.call = 1', 'rawset(_G, $s, 1)', 'return os'],
  ...['setmetatable(_G, {})', 'table.insert(math, 1)', 'getmetatable("").x = 1', 'return print'],
  ...['getmetatable(_G).__index = nil', 'function f() end', 'cjson.null = 1', 'return getfenv'],
  ...['return $a $a', 'return (', 'x = = 1', 'return "a', 'goto x', 'return [[ [[ ]]'],
];

const SHEBANGS = [
  ...[
    '#!lua\n',
    '#!lua flags=\n',
    '#!lua flags=no-writes,allow-stale\n',
    '#!lua  flags=allow-oom \n',
  ],
  ...['#!lua flags=no-cluster flags=allow-cross-slot-keys\n', '#!lua flags=x\n', '#!lua name=x\n'],
  ...['#!lua flags="no-writes"\n', "#!lua 'flags=allow-oom,allow-stale'\n", '#!"lua" flags=""\n'],
  ...['#!lua flags="no\\x2dwrites"\n', '#!lua flags="no-writes\n', '#!lua flags="a b"c\n'],
  ...['#!js\n', '#!LUA\n', '#!\n', '#!lua ', '#lua\n', '#!lua flags=no-writes,\n'],
];

const COMMANDS = [
  ...['"wait", 1, 0', '"wait", 0, $n', '"info", "cluster", "x"', '"cluster", "info"'],
  ...['"pubsub", "numsub", "a", $n', '"pubsub", "channels", "a", "b"', '"pubsub"', '"pubsub", "x"'],
  ...['"set", KEYS[1], $a', '"set", KEYS[1], $n, "get"', '"get", KEYS[1]', '"incr", KEYS[1]'],
  ...['"mget", KEYS[1], "none"', '"del", KEYS[1]', '"incrby", KEYS[1], $n', '"type", KEYS[1]'],
  ...['"lcs", KEYS[1], KEYS[1], "idx"', '"get"', '"multi"', '"ping"', '"pttl", KEYS[1]'],
];

export class RandomScripts {
  readonly #draw: RandomLuaValues;

  constructor(seed: number) {
    this.#draw = new RandomLuaValues(seed);
  }

  /** The words of an EVAL. */
  next(): string[] {
    const draw = this.#draw;
    const kinds = [
      ...Array<() => string>(6).fill(() => this.#libraryCall()),
      ...Array<() => string>(4).fill(() => this.#fill(draw.pick(TEMPLATES))),
      () => `return about(math.${draw.pick(APPROXIMATE)}(${this.#arguments('nn')}))`,
      () => this.#fill('return show(cjson.decode($j))'),
      () => this.#format(),
      () => this.#pack(),
      () => this.#jsonOptions(),
      () => `redis.setresp(${2 + draw.below(2)}) return ${this.#reply(3)}`,
      () => this.#command(),
    ];
    const body = draw.pick(kinds)();
    const shebang = draw.below(25) === 0 ? draw.pick(SHEBANGS) : '';
    const script = shebang + (/show|about/.test(body) ? SHOW : '') + body;
    return ['EVAL', script, '1', `lua:${draw.below(3)}`, ...draw.some(2, () => 'a\0\xff')];
  }

  #argument(letter: string): string {
    const draw = this.#draw;
    const { small, number, string, scalar, list, pattern, json, message, bytes } = draw;
    const layout = (): string => quote(draw.layout().join(''));
    const draws: Record<string, () => string> = {
      ...{ i: small, n: number, s: string, a: scalar, l: list, p: pattern, v: draw.value },
      ...{ j: json, m: message, b: bytes, f: layout },
      // The offset is checked first, so a bad format cannot be a second fault.
      g: () => `"b" .. ${layout()}`,
    };
    return draws[letter]!();
  }

  /** Sometimes the last is missing, or one has the wrong type. C may check two faults in any order. */
  #arguments(letters: string): string {
    const draw = this.#draw;
    const values = [...letters].map((letter) => this.#argument(letter));
    const fault = draw.below(10);
    if (fault < 2) values.pop();
    else if (fault === 2) values[draw.below(values.length || 1)] = draw.wrong();
    return values.join(', ');
  }

  #fill(template: string): string {
    return template.replace(/\$([a-z])/g, (_, letter) => this.#argument(letter));
  }

  #libraryCall(): string {
    const [name, letters] = this.#draw.pick(Object.entries(SIGNATURES));
    const values = this.#arguments(letters);
    // The text of a table or function is its address.
    return `return show(${name}(${name === 'tostring' ? this.#draw.scalar() : values}))`;
  }

  #format(): string {
    const draw = this.#draw;
    const [first, value] = draw.directive();
    const [second, other] = draw.directive();
    const rest = draw.below(10) === 0 ? '' : `, ${other}`;
    return `return string.format(${quote(`<${first}|${second}>`)}, ${value}${rest})`;
  }

  #pack(): string {
    const draw = this.#draw;
    // `c0` takes its length from the previous number. C does not define that for one of 2⁶⁴ or more.
    const parts = draw.layout().map((part, at, all) => {
      const previous = all.slice(0, at).findLast((it) => /^[^x<>! ]/.test(it)) ?? '';
      return part === 'c0' && /^(f|d|L|T|I8)$/.test(previous) ? 'c3' : part;
    });
    const values = parts
      .filter((part) => /^[^x<>! ]/.test(part))
      .map((part) => (/^[cs]/.test(part) ? 's' : 'n'));
    const packed = `struct.pack(${[quote(parts.join('')), this.#arguments(values.join(''))].filter(Boolean)})`;
    return `local s = ${packed} return show(s, pcall(struct.unpack, ${quote(parts.join(''))}, s))`;
  }

  /** On a table of its own, because Redis keeps the options of `cjson` for later scripts. */
  #jsonOptions(): string {
    const draw = this.#draw;
    const setting = (): string =>
      draw.below(2) === 0 ? draw.small() : draw.pick(['true', 'false', '"on"', '"off"', '"null"']);
    const set = `cjson.${draw.pick(JSON_OPTIONS)}(${draw.some(draw.pick([1, 1, 1, 4]), setting)})`;
    const uses = this.#fill('{pcall(cjson.encode, {$v, $n, [$i] = 1})}, pcall(cjson.decode, $j)');
    return `local cjson = cjson.new() return show({${set}}, ${uses})`;
  }

  #reply(depth: number): string {
    const draw = this.#draw;
    const inner = (): string => this.#reply(depth - 1);
    const text = (): string => (draw.below(5) === 0 ? quote('-a\r\nb c\n') : draw.scalar());
    const field = (): string => `[${draw.pick(['"a"', '"b"', '1', '2.5', 'true'])}] = ${inner()}`;
    const flat = [
      ...[draw.scalar, draw.scalar, () => 'type', () => `{ok = ${text()}}`],
      ...[() => `{err = ${text()}}`, () => `{double = ${draw.number()}}`],
      () => `{big_number = ${text()}}`,
      () => `{verbatim_string = {format = ${draw.scalar()}, string = ${text()}}}`,
    ];
    const nested = [
      ...[() => `{${draw.some(4, inner)}}`, () => `{${draw.some(4, inner)}}`],
      () => `{${draw.pick(['map', 'set'])} = {${draw.some(3, field)}}}`,
    ];
    return draw.pick(depth > 0 && draw.below(2) === 0 ? nested : flat)();
  }

  #command(): string {
    const draw = this.#draw;
    const call = `redis.${draw.pick(['call', 'pcall'])}(${this.#fill(draw.pick(COMMANDS))})`;
    return `redis.setresp(${2 + draw.below(2)}) local r = ${call} return {show(r), r}`;
  }
}
