// The stream as it arrives: cut anywhere, also inside a character.
import { expect, test } from 'vitest';
import { readEvents } from '../../../../src/inspector/page/data/read-events.ts';

test('events are whole, wherever the network cuts the stream', async () => {
  const text = 'event: hello\ndata: {"id":"é: 你好"}\n\n: still here\n\nevent: sample\ndata: 1\n\n';
  const bytes = new TextEncoder().encode(`${text}event: lost\ndata: cut`);
  for (const size of [1, 7, 1000]) {
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        for (let at = 0; at < bytes.length; at += size) {
          controller.enqueue(bytes.slice(at, at + size));
        }
        controller.close();
      },
    });
    const events = [];
    for await (const event of readEvents(body)) if (event.name !== '') events.push(event);
    expect(events).toEqual([
      { name: 'hello', data: '{"id":"é: 你好"}' },
      { name: 'sample', data: '1' },
    ]);
  }
});
