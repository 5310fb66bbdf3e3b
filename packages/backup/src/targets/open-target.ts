import { themisError } from '@themisdb/protocol';
import { FolderTarget } from './folder-target.ts';
import type { S3ClientOptions } from './s3-client.ts';
import { S3Target } from './s3-target.ts';
import type { BackupTarget } from './target.ts';

export interface TargetOptions extends Pick<S3ClientOptions, 'signal' | 'timeoutMs' | 'retryMs'> {
  /** The source of the credentials, the region and the endpoint, under the names that the SDKs of AWS use. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Whether the files may be sent to an endpoint. Without TLS, they must be encrypted or stay on this machine. */
  readonly allowsEndpoint: (url: string) => boolean;
}

/**
 * Returns the target at a folder path, or at `s3://bucket/prefix?region=…&endpoint=…`, without contacting it.
 * @throws CONFIG_INVALID
 */
export function openTarget(address: string, options: TargetOptions): BackupTarget {
  if (!/^\w+:\/\//.test(address))
    return new FolderTarget(address.replace(/(.)[/\\]+$/, '$1'), options.timeoutMs, options.signal);
  const [, bucket, path = '', query = ''] =
    /^s3:\/\/([a-z\d][a-z\d.-]*)(?:\/([\w./=-]*))?(?:\?(.*))?$/.exec(address) ?? [];
  const steps = path.split('/').filter((step) => step !== '');
  if (bucket === undefined || steps.some((step) => /^\.+$/.test(step)))
    throw invalid('must be a folder or s3://bucket/prefix, without credentials');
  const { variables, allowsEndpoint, ...limits } = options;
  const {
    region = variables['AWS_REGION'] || variables['AWS_DEFAULT_REGION'] || 'us-east-1',
    endpoint = variables['AWS_ENDPOINT_URL_S3'] || variables['AWS_ENDPOINT_URL'] || undefined,
    ...others
  } = Object.fromEntries(new URLSearchParams(query));
  if (Object.keys(others).length > 0)
    throw invalid('accepts only the parameters region and endpoint');
  if (!/^[\w-]+$/.test(region)) throw invalid('has an invalid region');
  if (endpoint !== undefined && !(/^https?:\/\/[^@?#]+$/.test(endpoint) && URL.canParse(endpoint)))
    throw invalid('needs an endpoint such as https://s3.example.com');
  if (endpoint !== undefined && !allowsEndpoint(endpoint))
    throw invalid('needs an https endpoint, unless the backups are encrypted');
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = variables;
  if (!accessKeyId || !secretAccessKey)
    throw invalid('in S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  return new S3Target({
    ...limits,
    bucket,
    region,
    bucketUrl: bucketUrlOf(bucket, region, endpoint),
    prefix: steps.map((step) => `${step}/`).join(''),
    credentials: {
      accessKeyId,
      secretAccessKey,
      sessionToken: variables['AWS_SESSION_TOKEN'] || undefined,
    },
  });
}

function bucketUrlOf(bucket: string, region: string, endpoint: string | undefined): string {
  if (endpoint !== undefined) return `${endpoint.replace(/\/+$/, '')}/${bucket}`;
  // The certificate of AWS does not cover a bucket with a dot in its name as a subdomain.
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  return bucket.includes('.') ? `https://${host}/${bucket}` : `https://${bucket}.${host}`;
}

function invalid(why: string): Error {
  return themisError('CONFIG_INVALID', { message: `a backup target ${why}` });
}
