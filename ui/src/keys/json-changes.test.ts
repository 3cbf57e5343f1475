import { expect, test } from 'vitest';
import { changesOf } from './json-changes.ts';

/** Each change as `path=text`, with `!` before a contested one. The texts have single quotes. */
function summary(...texts: [base: string, mine: string, theirs: string]): string[] | null {
  const [base, mine, theirs] = texts.map((text) => text.replaceAll("'", '"')) as typeof texts;
  const lines = changesOf(base, mine, theirs)?.map(({ path, text, contested }) =>
    `${contested ? '!' : ''}${path}=${text}`.replaceAll('"', "'"),
  );
  return lines ?? null;
}

// biome-ignore format: a table
test.each<[string, string, string, string, string[] | null]>([
  ['only the edited member', "{'n':0,'t':'a'}", "{ 'n': 0,\n't': 'b' }", "{'n':7,'t':'a'}", ["$.t='b'"]],
  ['a member that both have changed', "{'n':0}", "{'n':1}", "{'n':7}", ['!$.n=1']],
  ['nothing that the store has already', "{'n':0}", "{'n':7}", "{'n':7}", []],
  ['added and removed members', "{'n':0,'a':1}", "{'b.c':2,'n':0}", "{'n':7,'a':1}", ['$.a=null', "$['b.c']=2"]],
  ['nothing for another spelling of a name', "{'a':1}", "{'\\u0061':1}", "{'a':2}", []],
  ['the parent, if that is gone', "{'o':{'a':1}}", "{'o':{'a':2}}", '{}', ["!$.o={'a':2}"]],
  ['a reordered object as a whole', "{'o':{'a':1,'b':2}}", "{'o':{'b':2,'a':1}}", "{'o':{'a':1,'b':2}}", ["$.o={'b':2,'a':1}"]],
  ['a longer array as a whole', "{'l':[1]}", "{'l':[1,2]}", "{'l':[1,3]}", ['!$.l=[1,2]']],
  ['a member of an element that may be another one only after asking', "[{'id':1,'q':1}]", "[{'id':1,'q':2}]", "[{'id':7,'q':1}]", ['!$[0].q=2']],
  ['an element beside a counter', "[{'n':0},{'t':1}]", "[{'n':0},{'t':2}]", "[{'n':7},{'t':1}]", ['$[1].t=2']],
  ['no other place of a tuple', '[1,2]', '[9,2]', '[3,1]', ['!$[0]=9']],
  ['an element before appended ones', '[1,1]', '[1,2]', '[1,1,1]', ['$[1]=2']],
  ['an element at its new index', "[{'id':1,'q':1}]", "[{'id':1,'q':5}]", "[{'id':2,'q':1},{'id':1,'q':1}]", ['$[1].q=5']],
  ['no other element without asking', "[{'id':1,'q':1},{'id':2,'q':1}]", "[{'id':1,'q':5},{'id':2,'q':1}]", "[{'id':2,'q':1},{'id':3,'q':1}]", ['!$[0].q=5']],
  ['the document for another kind of root', '[1]', '{}', '[1]', null],
  ['the document for a text that is not JSON', "{'a':1}", "{'a':2,}", "{'a':1}", null],
])('a save writes %s', (_, base, mine, theirs, changes) => {
  expect(summary(base, mine, theirs)).toEqual(changes);
});

test('a change within an element expects that element, so that it cannot move unnoticed', () => {
  const base = '{"l":[{"id":9007199254740993,"q":1}]}';
  expect(changesOf(base, base.replace(':1}', ':2}'), base)![0]!.expected).toEqual({
    path: '$.l[0]',
    text: '{"id":9007199254740993,"q":1}',
  });
});
