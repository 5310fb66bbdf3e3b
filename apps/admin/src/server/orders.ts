import { isThemisError, type OrderSigner } from '@themisdb/client';
import { makeStore } from '../parts/store.ts';
import { change, renewAnswers } from './api.ts';
import { clientOf } from './client.ts';

/** A change of the cluster. On a server with certificates an operator has to sign it. */
export interface Order {
  readonly title: string;
  readonly path: string;
  readonly json?: object;
  /** The arguments of `themis-admin` that do the same. */
  readonly command?: string;
}

export interface UnsignedOrder extends Order {
  readonly capabilities: readonly string[];
  readonly signAndSend: (operator: OrderSigner) => Promise<void>;
  readonly withdraw: () => void;
}

/** The order that waits for a signature. */
export const unsignedOrder = makeStore<UnsignedOrder | undefined>(undefined);

/** Sends an order, and asks for a signature if the server wants one. False if the person withdrew it. */
export async function sendOrder(order: Order): Promise<boolean> {
  try {
    await change('POST', order.path, order.json);
    return true;
  } catch (error) {
    if (!isThemisError(error) || error.code !== 'SIGNATURE_REQUIRED') throw error;
    const isSent = await askForSignature(order, error.details['capabilities'] as string[]);
    unsignedOrder.set(undefined);
    return isSent;
  }
}

function askForSignature(order: Order, capabilities: readonly string[]): Promise<boolean> {
  return new Promise((resolve) => {
    const signAndSend = async (operator: OrderSigner): Promise<void> => {
      await clientOf('default').request('POST', order.path, { json: order.json, operator });
      await renewAnswers();
      resolve(true);
    };
    unsignedOrder.set({ ...order, capabilities, signAndSend, withdraw: () => resolve(false) });
  });
}
