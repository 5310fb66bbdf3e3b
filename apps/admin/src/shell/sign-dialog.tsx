import { makeOrderSigner, type OrderSigner } from '@themisdb/client';
import { useState, type ReactElement } from 'react';
import { Copyable } from '../parts/copyable.tsx';
import { FormDialog } from '../parts/form-dialog.tsx';
import { Status } from '../parts/status.tsx';
import { makeStore, useStore } from '../parts/store.ts';
import type { UnsignedOrder } from '../server/orders.ts';
import { useWords } from '../words/language.ts';

const words = {
  en: {
    sign: 'Sign and send',
    needs: (capabilities: string) =>
      `An operator whose certificate allows ${capabilities} has to sign this order:`,
    files: 'Certificate and key: choose client.crt and client.key together',
    private:
      'The key is not sent anywhere. It cannot be read out of this tab, and is gone with it.',
    loaded: 'The key of your last order is loaded',
    forget: 'Forget the key',
    terminal: 'Or sign it in a terminal',
  },
  de: {
    sign: 'Signieren und senden',
    needs: (capabilities: string) =>
      `Diesen Auftrag muss ein Operator signieren, dessen Zertifikat ${capabilities} erlaubt:`,
    files: 'Zertifikat und Schlüssel: client.crt und client.key zusammen wählen',
    private:
      'Der Schlüssel wird nirgendwohin gesendet. Er lässt sich aus diesem Tab nicht auslesen und verschwindet mit ihm.',
    loaded: 'Der Schlüssel des letzten Auftrags ist geladen',
    forget: 'Schlüssel vergessen',
    terminal: 'Oder im Terminal signieren',
  },
};

const loadedSigner = makeStore<OrderSigner | undefined>(undefined);
const pemBytesMax = 65_536;

/** Shows exactly what will be signed. It asks for every order, also when the key is loaded. */
export function SignDialog({ order }: { readonly order: UnsignedOrder }): ReactElement {
  const text = useWords(words);
  const loaded = useStore(loadedSigner);
  const [files, setFiles] = useState<readonly File[]>([]);
  const sign = async (): Promise<void> => {
    const signer = loaded ?? (await signerOf(files));
    await order.signAndSend(signer);
    loadedSigner.set(() => signer);
  };
  return (
    <FormDialog
      title={order.title}
      action={text.sign}
      isReady={loaded !== undefined || files.length > 0}
      onClose={order.withdraw}
      onSubmit={sign}
    >
      <p>{text.needs(order.capabilities.join(', '))}</p>
      <code className="snip copyable wrapped">{`POST ${order.path}\n${JSON.stringify(order.json) ?? ''}`}</code>
      {loaded === undefined ? (
        <label className="stack">
          {text.files}
          <input
            type="file"
            multiple
            autoFocus
            onChange={(event) => setFiles([...(event.target.files ?? [])])}
          />
        </label>
      ) : (
        <div className="row wrap">
          <Status state="fine">{text.loaded}</Status>
          <button type="button" className="btn sm" onClick={() => loadedSigner.set(undefined)}>
            {text.forget}
          </button>
        </div>
      )}
      <p className="dim">{text.private}</p>
      {order.command !== undefined && (
        <>
          <h3>{text.terminal}</h3>
          <Copyable text={`npx themis-admin ${order.command} --url ${location.origin}`} />
        </>
      )}
    </FormDialog>
  );
}

/** The signer finds the certificate and the key by their labels, whichever file holds them. */
async function signerOf(files: readonly File[]): Promise<OrderSigner> {
  const texts = await Promise.all(files.map((file) => file.slice(0, pemBytesMax).text()));
  const pem = texts.join('\n');
  return makeOrderSigner({ cert: pem, key: pem });
}
