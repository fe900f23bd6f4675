// Shortens texts for messages. A cut between the halves of a surrogate pair would leave a text that
// UTF-8, URLs and databases cannot hold.

/** Returns at most `length` code units from the start, without splitting a character. */
export function textStart(text: string, length: number): string {
  const isInPair = (text.codePointAt(length - 1) ?? 0) > 0xffff;
  return text.slice(0, isInPair ? length - 1 : length);
}

/** Like `textStart`, with an ellipsis if anything was cut off. */
export function clip(text: string, length: number): string {
  return text.length > length ? `${textStart(text, length)}…` : text;
}
