// Fills a Bloom filter for 50 million items with a few of them, and prints what it then answers.
// Arguments: the server's address, and the number of items.
import org.redisson.Redisson;
import org.redisson.api.RBloomFilter;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

static final int BATCH = 1000;

List<String> batch(String prefix, int first) {
  return IntStream.range(first, first + BATCH).mapToObj(n -> prefix + n).toList();
}

void main(String[] args) {
  var config = new Config();
  config.useSingleServer().setAddress("redis://" + args[0]).setTimeout(120_000).setConnectTimeout(120_000);
  var client = Redisson.create(config);
  try {
    RBloomFilter<String> filter = client.getBloomFilter("seen", StringCodec.INSTANCE);
    filter.tryInit(50_000_000, 0.01);
    long added = filter.add("alone") ? 1 : 0;
    long found = filter.contains("alone") ? 1 : 0;
    long strangers = 0;
    int items = Integer.parseInt(args[1]);
    for (int n = 0; n < items; n += BATCH) added += filter.add(batch("item:", n));
    for (int n = 0; n < items; n += BATCH) {
      found += filter.contains(batch("item:", n));
      strangers += filter.contains(batch("other:", n));
    }
    IO.println("result: %d bits, %d added, %d found, %d strangers, about %d items"
        .formatted(filter.getSize(), added, found, strangers, filter.count()));
  } finally {
    client.shutdown();
  }
}
