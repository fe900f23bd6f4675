// COXSWAIN_DATA=./data is all that one process needs. Variables also make it one of several.
import { openApp } from './app.ts';

const { HOST = '127.0.0.1', NIGHTLY, PORT = '3000' } = process.env;
const { app, close } = await openApp({}, NIGHTLY);
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, close);
console.log(await app.listen({ host: HOST, port: Number(PORT) }));
