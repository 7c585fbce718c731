//! Tells the operations that change a server's state from those that only read it.

use crate::message::{Operation, Verb};

const HTTP_READS: [&str; 4] = ["GET", "HEAD", "OPTIONS", "TRACE"];
/// The usual beginnings of the names of gRPC methods that only read.
const GRPC_READS: [&str; 8] = ["Get", "List", "Check", "Watch", "Range", "Search", "Status", "ServerReflection"];
const SQL_WRITES: [&str; 11] =
    ["INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE", "CREATE", "ALTER", "DROP", "TRUNCATE", "CALL", "LOAD"];
/// The common Redis commands that read data, or that only affect their connection.
#[rustfmt::skip]
const REDIS_READS: [&str; 41] = [
    "AUTH", "CLIENT", "CLUSTER", "COMMAND", "DBSIZE", "ECHO", "EXISTS", "GET", "HELLO", "HEXISTS", "HGET", "HGETALL",
    "HKEYS", "HLEN", "HMGET", "INFO", "KEYS", "LINDEX", "LLEN", "LRANGE", "MGET", "PING", "PSUBSCRIBE", "QUIT", "ROLE",
    "SCAN", "SCARD", "SELECT", "SISMEMBER", "SMEMBERS", "STRLEN", "SUBSCRIBE", "TIME", "TTL", "TYPE", "XLEN", "XRANGE",
    "XREAD", "ZCARD", "ZRANGE", "ZSCORE",
];

impl Operation {
    /// Whether it changes the server's state, judged by its method, its command or the keywords of its statement.
    #[must_use]
    pub fn changes_state(&self) -> bool {
        match &self.verb {
            Verb::Http(method) => !HTTP_READS.contains(&method.as_str()),
            Verb::Redis(command) => !REDIS_READS.contains(&command.as_str()),
            Verb::Grpc => {
                let method = self.target.rsplit('/').next().unwrap_or_default();
                !GRPC_READS.iter().any(|start| method.starts_with(start))
            }
            Verb::Execute => {
                let mut words = self.target.split(|char: char| char.is_whitespace() || "(;".contains(char));
                words.any(|word| SQL_WRITES.iter().any(|write| write.eq_ignore_ascii_case(word)))
            }
            Verb::Connect | Verb::Prepare | Verb::Use | Verb::Ping | Verb::Command(_) | Verb::Sync => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_are_told_from_reads() {
        let writes = |verb: Verb, target: &str| Operation::new(verb, target).changes_state();
        assert!(writes(Verb::Execute, "with gone as (delete from a returning *) select 1"));
        assert!(!writes(Verb::Execute, "SELECT last_update FROM a") && !writes(Verb::Prepare, "DELETE FROM a"));
        assert!(writes(Verb::Grpc, "/kv.KV/Put") && !writes(Verb::Grpc, "/grpc.health.v1.Health/Check"));
        assert!(writes(Verb::Redis("INCR".into()), "a") && !writes(Verb::Redis("PING".into()), ""));
    }
}
