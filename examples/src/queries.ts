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
    name: 'costly-birds',
    title: 'The birds that did the most damage to aircraft (keep group members)',
    text: `
FOR s IN birdstrikes
  FILTER s.cost > 0
  COLLECT species = s.species INTO strikes = { airport: s.airport, cost: s.cost }
  LET dollars = SUM(strikes[*].cost)
  SORT dollars DESC
  LIMIT 5
  LET worst = FIRST(FOR x IN strikes SORT x.cost DESC RETURN x.airport)
  RETURN { species, strikes: LENGTH(strikes), dollars, worst }`,
  },
  {
    name: 'lakes',
    title: 'Airports named after lakes, matching any form of the word (full-text search)',
    text: `
FOR a IN airports
  FILTER FULLTEXT(a.name, @words)
  SORT a.iata
  LIMIT 5
  RETURN { iata: a.iata, name: HIGHLIGHT(a.name, @words, { before: "*", after: "*", format: "text" }) }`,
    params: { words: 'lakes -municipal' },
  },
  {
    name: 'strikes-by-year',
    title: 'The airport with the most bird strikes of each year (nested grouping)',
    text: `
FOR s IN birdstrikes
  COLLECT year = DATE_YEAR(s.date), airport = s.airport WITH COUNT INTO strikes
  SORT year, strikes DESC, airport
  COLLECT y = year INTO top = { airport, strikes }
  RETURN { year: y, airport: top[0].airport, strikes: top[0].strikes }`,
  },
  {
    name: 'penguins',
    title: 'The weight of penguins by species and island (two group keys, nulls left out)',
    text: `
FOR p IN penguins
  COLLECT species = p.Species, island = p.Island AGGREGATE grams = AVG(p["Body Mass (g)"])
  SORT species, island
  RETURN { species, island, grams: FLOOR(grams) }`,
  },
  {
    name: 'worst-months',
    title: 'The steepest rises of unemployment (self join over the previous month)',
    text: `
FOR u IN unemployment
  LET previous = FIRST(
    FOR p IN unemployment
      FILTER p.industry == u.industry AND p.date == LEFT(DATE_SUBTRACT(u.date, 1, "month"), 10)
      RETURN p.thousands)
  FILTER previous != null
  LET thousands = u.thousands - previous
  SORT thousands DESC, u.date
  LIMIT 5
  RETURN { industry: u.industry, month: LEFT(u.date, 7), thousands }`,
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
      'Leaving Seattle on its wettest day, and an airport whose name fits (series, vectors, text, graph and places at once)',
    text: `
LET wettest = FIRST(
  FOR p IN weather FILTER p.location == "Seattle" AND p.measure == "precipitation"
    SORT p.value DESC, p.time LIMIT 1 RETURN p)
LET lake = DOCUMENT("words/lake").embedding
LET alike = (FOR w IN words SORT APPROX_NEAR_COSINE(w.embedding, lake) DESC LIMIT 4 RETURN w._key)
LET namesake = FIRST(
  FOR n IN airports FILTER FULLTEXT(n.name, CONCAT_SEPARATOR(" ", alike), { match: "any" })
    SORT n.iata LIMIT 1 RETURN n.name)
FOR a IN OUTBOUND "airports/SEA" GRAPH "air"
  FILTER DISTANCE(a.latitude, a.longitude, 36.1, -112.1) < 500000
  SORT a.city
  RETURN { day: LEFT(DATE_ISO8601(wettest.time), 10), fly_to: a.city, namesake }`,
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
