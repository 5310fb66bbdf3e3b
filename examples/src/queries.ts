/** An example query: its title and its AQL text. */
export interface DemoQuery {
  readonly name: string;
  readonly title: string;
  readonly text: string;
  readonly params?: Readonly<Record<string, unknown>>;
}

export const queries: readonly DemoQuery[] = [
  {
    name: 'airports-by-state',
    title: 'The states with the most airports (group and count)',
    text: `
FOR a IN airports
  FILTER a.state != null
  COLLECT state = a.state WITH COUNT INTO airports
  SORT airports DESC, state
  LIMIT 5
  RETURN { state, airports }`,
  },
  {
    name: 'busiest-airports',
    title: 'The busiest airports by departures (aggregate edges, join the row by key)',
    text: `
FOR r IN routes
  COLLECT from = r._from AGGREGATE departures = SUM(r.flights), destinations = COUNT(1)
  SORT departures DESC
  LIMIT 5
  LET airport = DOCUMENT(from)
  RETURN { iata: airport.iata, city: airport.city, departures, destinations }`,
  },
  {
    name: 'one-way-routes',
    title: 'Busy routes that are flown in one direction only (correlated subquery)',
    text: `
FOR r IN routes
  FILTER r.flights >= 50
  LET back = FIRST(FOR b IN routes FILTER b._from == r._to AND b._to == r._from RETURN b.flights)
  FILTER back == null
  SORT r.flights DESC, r._key
  LIMIT 5
  RETURN { route: r._key, flights: r.flights }`,
  },
  {
    name: 'one-stop',
    title: 'From Ithaca with one stop: the number of destinations by connecting airport',
    text: `
FOR first IN routes
  FILTER first._from == CONCAT("airports/", @start)
  FOR second IN routes
    FILTER second._from == first._to AND second._to != first._from
    COLLECT via = first._to AGGREGATE places = COUNT_DISTINCT(second._to)
    SORT places DESC, via
    RETURN { via: PARSE_IDENTIFIER(via).key, places }`,
    params: { start: 'ITH' },
  },
  {
    name: 'changes',
    title: 'Airports reachable from Ithaca, by number of connections (graph traversal)',
    text: `
FOR v, e, p IN 1..20 OUTBOUND CONCAT("airports/", @start) GRAPH "air"
  OPTIONS { order: "bfs", uniqueVertices: "global" }
  COLLECT changes = LENGTH(p.edges) - 1 WITH COUNT INTO airports
  RETURN { changes, airports }`,
    params: { start: 'ITH' },
  },
  {
    name: 'best-connected',
    title: 'The most central airports (PageRank)',
    text: `
FOR r IN PAGERANK("air")
  SORT r.rank DESC
  LIMIT 5
  LET airport = DOCUMENT(r.vertex)
  RETURN { iata: airport.iata, city: airport.city, percent: ROUND(r.rank * 10000) / 100 }`,
  },
  {
    name: 'near-the-grand-canyon',
    title: 'Airports near the Grand Canyon (nearest first, from the geo index)',
    text: `
FOR a IN airports
  LET metres = DISTANCE(a.latitude, a.longitude, 36.1, -112.1)
  SORT metres
  LIMIT 5
  RETURN { name: a.name, km: ROUND(metres / 1000) }`,
  },
  {
    name: 'delays-by-airport',
    title: 'Average delay of airports with at least 200 departures (HAVING by FILTER)',
    text: `
FOR f IN flights
  COLLECT origin = f.origin
  AGGREGATE flights = COUNT(1), delay = AVG(f.delay), worst = MAX(f.delay)
  FILTER flights >= 200
  SORT delay DESC, origin
  LIMIT 5
  RETURN { origin, flights, delay: ROUND(delay * 100) / 100, worst }`,
  },
  {
    name: 'delays-by-hour',
    title: 'Flight delays by hour of the day (dates)',
    text: `
FOR f IN flights
  COLLECT hour = DATE_HOUR(f.date) AGGREGATE flights = COUNT(1), late = SUM(f.delay > 15 ? 1 : 0)
  SORT hour
  RETURN { hour, flights, late_percent: FLOOR(1000 * late / flights) / 10 }`,
  },
  {
    name: 'long-flights-from-honolulu',
    title: 'Longest flights from Honolulu on one day (index on origin and date, covered)',
    text: `
FOR f IN flights
  FILTER f.origin == "HNL" AND f.date >= "2001-01-05" AND f.date < "2001-01-06"
  SORT f.distance DESC, f.date
  LIMIT 3
  RETURN { date: f.date, distance: f.distance, delay: f.delay }`,
  },
  {
    name: 'directors',
    title: 'Directors with five or more films, best first (keep group members)',
    text: `
FOR m IN movies
  FILTER m.director != null AND m.rating != null
  COLLECT director = m.director INTO films = { title: m.title, rating: m.rating }
  LET rating = AVERAGE(films[*].rating)
  FILTER LENGTH(films) >= 5
  SORT rating DESC, director
  LIMIT 5
  LET best = FIRST(FOR f IN films SORT f.rating DESC, f.title RETURN f.title)
  RETURN { director, films: LENGTH(films), rating: ROUND(rating * 100) / 100, best }`,
  },
  {
    name: 'monsters',
    title: 'Monster films, matching any form of the word (full-text search)',
    text: `
FOR m IN movies
  FILTER FULLTEXT(m.title, @words)
  SORT m.released
  LIMIT 5
  RETURN { released: m.released, title: HIGHLIGHT(m.title, @words, { before: "*", after: "*", format: "text" }) }`,
    params: { words: 'monsters -inc' },
  },
  {
    name: 'flops',
    title: 'The largest losses (arithmetic, nulls left out)',
    text: `
FOR m IN movies
  FILTER m.budget > 0 AND m.gross != null
  LET loss = m.budget - m.gross
  FILTER loss > 0
  SORT loss DESC, m.title
  LIMIT 5
  RETURN { title: m.title, year: DATE_YEAR(m.released), loss_millions: FLOOR(loss / 1000000) }`,
  },
  {
    name: 'genres-by-decade',
    title: 'The most common genre of each decade (nested grouping)',
    text: `
FOR m IN movies
  FILTER m.genre != null AND m.released >= "1960" AND m.released < "2010"
  COLLECT decade = FLOOR(DATE_YEAR(m.released) / 10) * 10, genre = m.genre WITH COUNT INTO films
  SORT decade, films DESC, genre
  COLLECT d = decade INTO top = { genre, films }
  RETURN { decade: d, genre: top[0].genre, films: top[0].films }`,
  },
  {
    name: 'cars',
    title: 'Fuel economy by origin and model year (two group keys)',
    text: `
FOR c IN cars
  FILTER c.Miles_per_Gallon != null AND DATE_YEAR(c.Year) IN [1970, 1982]
  COLLECT origin = c.Origin, year = DATE_YEAR(c.Year)
  AGGREGATE mpg = AVG(c.Miles_per_Gallon), cars = COUNT(1)
  SORT origin, year
  RETURN { origin, year, cars, mpg: FLOOR(mpg * 10) / 10 }`,
  },
  {
    name: 'best-months',
    title: 'The best month of each stock (self join over the previous month)',
    text: `
FOR s IN stocks
  LET previous = FIRST(
    FOR p IN stocks
      FILTER p.symbol == s.symbol AND p.date == LEFT(DATE_SUBTRACT(s.date, 1, "month"), 10)
      RETURN p.price)
  FILTER previous != null
  COLLECT symbol = s.symbol INTO moves = { date: s.date, gain: FLOOR(1000 * (s.price / previous - 1)) / 10 }
  LET best = FIRST(FOR m IN moves SORT m.gain DESC, m.date RETURN m)
  SORT symbol
  RETURN { symbol, month: LEFT(best.date, 7), gain_percent: best.gain }`,
  },
  {
    name: 'weather',
    title: 'Rain and heat by city and year (time series, one for each city and measure)',
    text: `
FOR p IN weather
  FILTER p.measure != "wind"
  COLLECT location = p.location, year = DATE_YEAR(p.time)
  AGGREGATE
    rainy = SUM(p.measure == "precipitation" AND p.value > 0 ? 1 : 0),
    hottest = MAX(p.measure == "temp_max" ? p.value : null),
    coldest = MIN(p.measure == "temp_min" ? p.value : null)
  SORT location, year
  RETURN { location, year, rainy, hottest, coldest }`,
  },
  {
    name: 'hottest-weeks',
    title:
      'The seven days in a row that were the hottest of their month (moving average of a series)',
    text: `
FOR p IN weather
  FILTER p.location == "Seattle" AND p.measure == "temp_max" AND p.time >= DATE_TIMESTAMP("2015-01-01")
  WINDOW p.time WITH { preceding: "P6D" } AGGREGATE average = AVG(p.value), days = LENGTH()
  FILTER days == 7
  COLLECT month = TIME_BUCKET(p.time, "P1M") AGGREGATE hottest = MAX(average)
  RETURN { month: DATE_FORMAT(month, "%yyyy-%mm"), celsius: ROUND(hottest * 10) / 10 }`,
  },
  {
    name: 'queen',
    title: 'Man is to king as woman is to … (word vectors)',
    text: `
LET [king, man, woman] = DOCUMENT("words", ["king", "man", "woman"])[*].embedding
LET wanted = (FOR i IN 0..49 RETURN king[i] - man[i] + woman[i])
FOR w IN words
  FILTER w._key NOT IN ["king", "man", "woman"]
  SORT APPROX_NEAR_COSINE(w.embedding, wanted) DESC
  LIMIT 3
  RETURN { word: w._key }`,
  },
  {
    name: 'all-models',
    title:
      'Leaving Seattle on its wettest day, with a film that fits (series, vectors, text, graph and places at once)',
    text: `
LET wettest = FIRST(
  FOR p IN weather FILTER p.location == "Seattle" AND p.measure == "precipitation"
    SORT p.value DESC, p.time LIMIT 1 RETURN p)
LET rain = DOCUMENT("words/rain").embedding
LET alike = (FOR w IN words SORT APPROX_NEAR_COSINE(w.embedding, rain) DESC LIMIT 4 RETURN w._key)
LET film = FIRST(
  FOR m IN movies FILTER FULLTEXT(m.title, CONCAT_SEPARATOR(" ", alike), { match: "any" })
    SORT m.rating DESC, m.title LIMIT 1 RETURN m.title)
FOR a IN OUTBOUND "airports/SEA" GRAPH "air"
  FILTER DISTANCE(a.latitude, a.longitude, 36.1, -112.1) < 500000
  SORT a.city
  RETURN { day: LEFT(DATE_ISO8601(wettest.time), 10), fly_to: a.city, film }`,
  },
  {
    name: 'mark-hubs',
    title: 'Mark the hubs: airports with flights to at least 100 others (update rows)',
    text: `
FOR r IN routes
  COLLECT from = r._from WITH COUNT INTO destinations
  FILTER destinations >= 100
  UPDATE PARSE_IDENTIFIER(from).key WITH { hub: true } IN airports
  SORT NEW.iata
  RETURN { iata: NEW.iata, city: NEW.city, was: OLD.hub, is: NEW.hub }`,
  },
  {
    name: 'count-hubs',
    title: 'The result of the update',
    text: `
FOR a IN airports
  FILTER a.hub == true
  COLLECT WITH COUNT INTO hubs
  RETURN { hubs }`,
  },
];
