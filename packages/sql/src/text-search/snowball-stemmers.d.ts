declare module 'snowball-stemmers' {
  interface Stemmer {
    readonly stem: (word: string) => string;
  }
  const snowballStemmers: { newStemmer(algorithm: string): Stemmer };
  export default snowballStemmers;
}
