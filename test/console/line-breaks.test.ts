import { expect, test } from 'vitest';
import { withLineBreaksOf } from '../../console/format/line-breaks.ts';

test.each([
  ['a changed letter', 'a\r\nb\r\n', 'a\nB\n', 'a\r\nB\r\n'],
  ['an added line', 'a\r\nb', 'a\nb\nc', 'a\r\nb\r\nc'],
  ['a changed letter among mixed line breaks', 'a\r\nb\nc\rd', 'a\nB\nc\nd', 'a\r\nB\nc\rd'],
  ['a removed line among mixed line breaks', 'a\r\nb\nc\rd', 'a\nc\nd', 'a\r\nc\rd'],
  ['an added line among mixed line breaks', 'a\nb\r\nc\rd', 'a\nx\nb\nc\nd', 'a\nx\r\nb\r\nc\rd'],
  ['a text without CR', 'a', 'a\nb', 'a\nb'],
])('an edit keeps the other line breaks: %s', (_, before, edited, expected) => {
  expect(withLineBreaksOf(before, edited)).toBe(expected);
});
