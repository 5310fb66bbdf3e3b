const lengthMax = 2000;
/** A comment that could nest is not recognized. */
const comment = /\/\*[^*]*(?<!\/)\*\//g;
const name = String.raw`(\w+|"[\w -]+")`;
const statement = new RegExp(
  String.raw`^((commit|end|rollback|abort)( work| transaction)?( and( no)? chain| to( savepoint)? ${name})?|close ${name})$`,
  'i',
);

/** Whether a text is certainly one statement that ends a transaction, a savepoint or a cursor. It has not been parsed yet. */
export function freesResources(text: string): boolean {
  if (text.length > lengthMax) return false;
  const words = text.replace(comment, ' ').replace(/\s+/g, ' ').trim();
  return statement.test(words.replace(/ ?;$/, ''));
}
