import redis.clients.jedis.Jedis;

/**
 * Adds jobs, and takes each on a connection of its own, which Jedis closes with a reset.
 * The arguments are the host, the number of jobs, the seconds to wait for one more, and the nodes' ports.
 */
void main(String[] args) {
  String host = args[0];
  int jobs = Integer.parseInt(args[1]);
  int seconds = Integer.parseInt(args[2]);
  int nodes = args.length - 3;
  try (Jedis producer = new Jedis(host, Integer.parseInt(args[3]), 60_000)) {
    for (int job = 0; job < jobs; job++) producer.lpush("mails", "job-" + job);
  }
  for (int turn = 0; turn < 2 * jobs; turn++) {
    try (Jedis worker = new Jedis(host, Integer.parseInt(args[3 + turn % nodes]), 60_000)) {
      List<String> popped = worker.brpop(seconds, "mails");
      if (popped == null) return;
      IO.println("ran " + popped.get(1));
    }
  }
}
