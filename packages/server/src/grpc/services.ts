import { toBinary, type DescMethod, type DescService } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { themisError } from '@themisdb/protocol';
import type { Call } from './call.ts';
import { databaseService, type Implementation } from './database-service.ts';
import {
  Health,
  HealthCheckResponse_ServingStatus as Serving,
} from './generated/grpc/health/v1/health_pb.ts';
import {
  ServerReflection,
  ServerReflectionRequestSchema,
  ServerReflectionResponseSchema,
  type ServerReflectionRequest,
} from './generated/grpc/reflection/v1/reflection_pb.ts';
import { DatabaseService } from './generated/themis/v1/database_pb.ts';
import { callRoute } from './route-request.ts';
import { numberOf } from './status.ts';

const health: Implementation<typeof Health> = {
  async check({ service }, call) {
    if (service !== '' && service !== DatabaseService.typeName)
      throw themisError('ROUTE_NOT_FOUND', {
        message: `the service must be empty or ${DatabaseService.typeName}`,
      });
    return {
      status: await callRoute(call, 'GET', '/readyz').then(
        () => Serving.SERVING,
        () => Serving.NOT_SERVING,
      ),
    };
  },
};

const reflection: Implementation<typeof ServerReflection> = {
  async serverReflectionInfo(first, call) {
    for (
      let next: typeof first | undefined = first;
      next !== undefined;
      next = await call.read(ServerReflectionRequestSchema)
    ) {
      await call.write(ServerReflectionResponseSchema, {
        validHost: next.host,
        originalRequest: next,
        ...reflect(next),
      });
      // These requests need no login, and must not crowd out others.
      await call.peer.env.timers.sleep(1);
    }
    return undefined;
  },
};

const services = new Map<DescService, object>([
  [DatabaseService, databaseService],
  [Health, health],
  [ServerReflection, reflection],
]);

/** Each file has a package of its own, and no imports. */
const files = [...services.keys()].map(({ typeName, methods, file: { proto, messages } }) => ({
  name: proto.name,
  symbols: [
    typeName,
    ...methods.map(({ name }) => `${typeName}.${name}`),
    ...messages.map((each) => each.typeName),
  ],
  bytes: toBinary(FileDescriptorProtoSchema, proto),
}));

function reflect({
  listServices,
  fileByFilename,
  fileContainingSymbol = '',
}: ServerReflectionRequest): object {
  if (listServices !== undefined)
    return {
      listServicesResponse: {
        service: [...services.keys()].map(({ typeName }) => ({ name: typeName })),
      },
    };
  const file = files.find(
    ({ name, symbols }) => name === fileByFilename || symbols.includes(fileContainingSymbol),
  );
  return file === undefined
    ? {
        errorResponse: {
          errorCode: numberOf('NOT_FOUND'),
          errorMessage: 'there is no such file or symbol',
        },
      }
    : { fileDescriptorResponse: { fileDescriptorProto: [file.bytes] } };
}

export interface Method extends Pick<DescMethod, 'name' | 'input' | 'output'> {
  readonly run: (request: unknown, call: Call) => Promise<Record<string, unknown> | undefined>;
}

/** All methods, by their paths. Older tools ask for reflection `v1alpha`, which has the same messages. */
export const methodsByPath: ReadonlyMap<string, Method> = new Map(
  [...services].flatMap(([{ typeName, methods }, implementation]) =>
    methods.flatMap(({ name, localName, input, output }) => {
      const method = {
        name,
        input,
        output,
        run: Reflect.get(implementation, localName) as Method['run'],
      };
      return [typeName, typeName.replace('reflection.v1', 'reflection.v1alpha')].map(
        (service) => [`/${service}/${name}`, method] as const,
      );
    }),
  ),
);
