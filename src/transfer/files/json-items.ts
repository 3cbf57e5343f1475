/** Cuts a file of JSON into the texts of its objects. It has one on each line, or all in one array. */
import { FileFault, LINE_LENGTH_MAX } from './records.ts';
import { countLineEnds, LINE_END, type TextFile } from './text-file.ts';

/** A text, and the line on which it starts. */
export type Item = readonly [text: string, line: number];

/** Yields the items of each chunk of the file. */
export async function* itemsIn(file: TextFile): AsyncGenerator<Item[]> {
  const isArray = /^\s*\[/.test((await file.chunks().next()).value);
  const array = new ArrayCutter();
  let [line, rest] = [1, ''];
  const itemOf = (text: string): Item => {
    if (!isArray) return [text, line++];
    const start = line + countLineEnds(/^\s*/.exec(text)![0]);
    line += countLineEnds(text);
    return [text, start];
  };
  for await (const chunk of file.chunks()) {
    const texts = isArray ? array.cut(chunk) : chunk.split(LINE_END);
    texts[0] = rest + texts[0];
    rest = texts.pop()!;
    yield texts.map(itemOf);
    if (rest.length > LINE_LENGTH_MAX) throw new FileFault('it has over 384 MiB', line);
  }
  if (array.depth > 0)
    throw new FileFault('the array is never closed, so the file is cut off', line);
  yield [itemOf(rest)];
}

class ArrayCutter {
  depth = 0;
  #isInString = false;
  /** The position in the next chunk of the character after the latest backslash. */
  #escapedAt = -1;

  /** Splits the next chunk at the brackets and commas of the outermost array. */
  cut(chunk: string): string[] {
    const texts: string[] = [];
    let from = 0;
    for (const { 0: mark, index } of chunk.matchAll(/["\\[\]{},]/g)) {
      if (index === this.#escapedAt) continue;
      if (mark === '"') this.#isInString = !this.#isInString;
      else if (mark === '\\') this.#escapedAt = index + 1;
      if (this.#isInString) continue;
      if (mark === '[' || mark === '{') this.depth++;
      if (this.depth === 1 && '[],'.includes(mark)) {
        texts.push(chunk.slice(from, index));
        from = index + 1;
      }
      if (mark === ']' || mark === '}') this.depth--;
    }
    this.#escapedAt -= chunk.length;
    return [...texts, chunk.slice(from)];
  }
}
