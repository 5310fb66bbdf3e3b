import { isThemisError, type RequestSigner } from '@themisdb/client';
import { makeStore } from '../lib/store.ts';
import { change, refetchAll } from './api.ts';
import { clientOf } from './client.ts';

/** A request that changes the cluster. On a server with certificates, an operator must sign it. */
export interface AdminRequest {
  readonly title: string;
  readonly path: string;
  readonly json?: object;
  /** The equivalent `themisdb` arguments. */
  readonly command?: string;
}

export interface UnsignedRequest extends AdminRequest {
  readonly capabilities: readonly string[];
  readonly signAndSend: (operator: RequestSigner) => Promise<void>;
  readonly withdraw: () => void;
}

/** The request that is waiting for a signature. */
export const unsignedRequest = makeStore<UnsignedRequest | undefined>(undefined);

/**
 * Sends a request, prompting for a signature if the server requires one. Returns false if the user
 * cancels.
 */
export async function sendAdminRequest(request: AdminRequest): Promise<boolean> {
  try {
    await change('POST', request.path, request.json);
    return true;
  } catch (error) {
    if (!isThemisError(error) || error.code !== 'SIGNATURE_REQUIRED') throw error;
    const isSent = await askForSignature(request, error.details['capabilities'] as string[]);
    unsignedRequest.set(undefined);
    return isSent;
  }
}

function askForSignature(request: AdminRequest, capabilities: readonly string[]): Promise<boolean> {
  return new Promise((resolve) => {
    const signAndSend = async (operator: RequestSigner): Promise<void> => {
      await clientOf('default').request('POST', request.path, { json: request.json, operator });
      await refetchAll();
      resolve(true);
    };
    unsignedRequest.set({ ...request, capabilities, signAndSend, withdraw: () => resolve(false) });
  });
}
