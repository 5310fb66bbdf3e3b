import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

type Attributes = readonly { key: string; value: { stringValue?: string; intValue?: number } }[];

interface Span {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly attributes: Attributes;
}

interface Export {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: Attributes };
    readonly scopeSpans: readonly { readonly spans: readonly Span[] }[];
  }[];
}

export const valueOf = (attributes: Attributes, name: string): unknown =>
  Object.values(attributes.find(({ key }) => key === name)?.value ?? {})[0];

/** An OTLP receiver. While `isHanging` is set, it never responds. */
export async function startCollector(): Promise<{
  url: string;
  isHanging: boolean;
  spans: (Span & { node: unknown })[];
}> {
  const collector = { url: '', isHanging: false, spans: [] as (Span & { node: unknown })[] };
  const server = createServer((request, response) => {
    if (collector.isHanging) return;
    void json(request).then((body) => {
      for (const { resource, scopeSpans } of (body as Export).resourceSpans) {
        const node = valueOf(resource.attributes, 'service.instance.id');
        collector.spans.push(
          ...scopeSpans.flatMap(({ spans }) => spans.map((span) => ({ ...span, node }))),
        );
      }
      response.end('{}');
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  collector.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/traces`;
  return collector;
}
