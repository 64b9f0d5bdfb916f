/** Returns a function that takes each new answer about topics, and gives their records per second by their ids. */
export function topicRates() {
  let before = new Map();
  let beforeMs = 0;
  return (topics) => {
    const seconds = (performance.now() - beforeMs) / 1000;
    const rates = new Map();
    for (const { id, records_in: total } of topics) {
      const earlier = before.get(id) ?? null;
      // The total starts anew with a new leader.
      if (earlier !== null && total !== null && total >= earlier) rates.set(id, (total - earlier) / seconds);
    }
    before = new Map(topics.map((topic) => [topic.id, topic.records_in]));
    beforeMs = performance.now();
    return rates;
  };
}
