export const words = {
  en: {
    title: 'Vectors',
    none: 'No vectors here yet',
    noneWhy:
      'A vector is an embedding of a text or an image: similar items get nearby vectors, and a vector index finds the nearest neighbours. The demo data includes word embeddings.',
    make: 'Create an index',
    facts: (dimension: string, metric: string) => `${dimension} dimensions, compared by ${metric}`,
    metrics: {
      cosine: 'cosine similarity',
      l2: 'Euclidean distance',
      innerProduct: 'inner product',
    },
    view: 'Show as',
    map: 'Map',
    table: 'Table',
    canvas:
      'Vectors in two dimensions, with similar ones close together; the adjacent list has the nearest neighbours',
    near: 'Near',
    nearHint: 'A key, or a list of numbers',
    find: 'Find',
    clear: 'Clear',
    howMany: 'Results',
    nearest: 'Nearest',
    nothing: 'No matches.',
    choose: 'Select a point on the map, or type its key, to find similar ones.',
    document: 'Open',
    sample: (count: string, all: string) => `${count} of ${all} shown`,
    findKey: 'find',
  },
  de: {
    title: 'Vektoren',
    none: 'Noch keine Vektoren',
    noneWhy:
      'Ein Vektor ist eine Liste von Zahlen, die ein Modell aus einem Text oder Bild macht: Was sich ähnelt, bekommt ähnliche Zahlen. Ein Vektorindex findet die nächsten. Die Demodaten haben einen, von Wörtern.',
    make: 'Index anlegen',
    facts: (dimension: string, metric: string) =>
      `je ${dimension} Zahlen, verglichen nach ${metric}`,
    metrics: { cosine: 'Kosinus', l2: 'Abstand', innerProduct: 'Skalarprodukt' },
    view: 'Anzeigen als',
    map: 'Karte',
    table: 'Tabelle',
    canvas:
      'Vektoren auf einer Ebene, ähnliche beieinander; die Liste daneben enthält die nächsten',
    near: 'Nahe bei',
    nearHint: 'Ein Schlüssel oder eine Liste von Zahlen',
    find: 'Suchen',
    clear: 'Leeren',
    howMany: 'Anzahl',
    nearest: 'Die nächsten',
    nothing: 'Nichts passt.',
    choose:
      'Einen Punkt auf der Karte wählen oder seinen Schlüssel eingeben: Der Index findet, was ihm ähnelt.',
    document: 'Öffnen',
    sample: (count: string, all: string) => `${count} von ${all} gezeigt`,
    findKey: 'suchen',
  },
};
