import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-base';
import { makeTransport, ThemisClient } from '@themisdb/client';

// Tests of the TypeScript client that need the built package and run in a plain Node.js process.

const url = process.env['THEMIS_URL']!;

function outputOf(program: string): string {
  return execFileSync(process.execPath, ['--input-type=module'], { input: program }).toString();
}

await test('the samples of the README work', () => {
  const page = readFileSync(new URL('../../../packages/client/README.md', import.meta.url), 'utf8');
  const samples = [...page.matchAll(/^```js\n([^]*?)^```$/gm)].map(([, sample]) => sample);
  const printed = outputOf(samples.join('').replaceAll('http://127.0.0.1:8080', url));
  assert.match(printed, /^Ada\n[^]*FILTER doc.age >= @p1[^]*COLLECTION_NOT_FOUND/);
});

await test('a program continues after it has closed a connection for frames', () => {
  const program = `import { ThemisClient } from '@themisdb/client';
    const client = new ThemisClient({ url: '${url}', protocol: 'frames' });
    await client.collections();
    await client.close();
    console.log('closed');`;
  assert.equal(outputOf(program), 'closed\n');
});

await test('with a tracer of OpenTelemetry a call is a span, which names no key', async ({
  mock,
}) => {
  const exporter = new InMemorySpanExporter();
  const provider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
  const transport = makeTransport({ connectionsMax: 1 });
  const send = mock.method(transport, 'send');
  const client = new ThemisClient({ url, transport, tracer: provider.getTracer('test') });
  await assert.rejects(client.put('nowhere/ada', {}));
  await client.close();
  const [span] = exporter.getFinishedSpans();
  assert.deepEqual(span!.attributes, {
    'db.system.name': 'themisdb',
    'db.namespace': 'default',
    'db.operation.name': 'PUT /entity',
    'error.type': 'COLLECTION_NOT_FOUND',
  });
  const { traceId, spanId } = span!.spanContext();
  assert.equal(
    send.mock.calls[0]!.arguments[0].headers['traceparent'],
    `00-${traceId}-${spanId}-01`,
  );
});
