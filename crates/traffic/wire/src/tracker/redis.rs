//! The calls of Redis. A command between `MULTI` and `EXEC` is only queued, so `EXEC` has its effect.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{MAX_WRITES, database_answer};
use crate::call::{CallKind, Reply, Write, WriteKind};
use crate::digest::Digest;
use crate::message::{Operation, Request, Response, Verb};
use crate::routes::Routes;
use crate::shape::{bounded, is_among};
use crate::value::Value;

const SETUP: &str = "ACL ASKING AUTH CLIENT CLUSTER COMMAND CONFIG DISCARD ECHO EXEC FUNCTION HELLO INFO LATENCY \
    MODULE MULTI PING PUNSUBSCRIBE QUIT READONLY READWRITE REPLCONF RESET ROLE SCRIPT SELECT SENTINEL SLOWLOG \
    SUNSUBSCRIBE TIME UNSUBSCRIBE UNWATCH WATCH";
/// The reads that [`Operation::changes_state`] does not know.
const MORE_READS: &str = "BF.EXISTS BF.MEXISTS BITCOUNT BITFIELD_RO BITPOS DUMP EVALSHA_RO EVAL_RO EXPIRETIME FCALL_RO \
    FT.AGGREGATE FT.INFO FT.SEARCH GEODIST GEOHASH GEOPOS GEORADIUSBYMEMBER_RO GEORADIUS_RO GEOSEARCH GETBIT GETRANGE \
    HEXPIRETIME HPEXPIRETIME HPTTL HRANDFIELD HSCAN HSTRLEN HTTL HVALS JSON.ARRLEN JSON.GET JSON.MGET JSON.OBJKEYS \
    JSON.TYPE LASTSAVE LCS LPOS MEMORY OBJECT PEXPIRETIME PFCOUNT PTTL PUBSUB RANDOMKEY SDIFF SINTER SINTERCARD \
    SMISMEMBER SORT_RO SRANDMEMBER SSCAN SUBSTR SUNION TOUCH TS.GET TS.MRANGE TS.RANGE WAIT WAITAOF XINFO XPENDING \
    XREVRANGE ZCOUNT ZDIFF ZINTER ZINTERCARD ZLEXCOUNT ZMSCORE ZRANDMEMBER ZRANGEBYLEX ZRANGEBYSCORE ZRANK ZREVRANGE \
    ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZUNION";
const POPS: &str = "BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN LMOVE LMPOP LPOP RPOP RPOPLPUSH SPOP \
    XAUTOCLAIM XCLAIM XREADGROUP ZMPOP ZPOPMAX ZPOPMIN";

#[derive(Clone)]
struct Command {
    shape: Arc<str>,
    kind: CallKind,
    content: u64,
    /// A hash of its key.
    key: u64,
    /// Whether the commands before it have removed from its key, or a later one of its transaction removes the key.
    is_replacing: bool,
}

#[derive(Clone, Default)]
pub(super) struct RedisCalls {
    /// The commands since `MULTI`.
    queued: Option<Vec<Command>>,
    /// The commands that each unanswered request executes.
    pending: BTreeMap<u64, Vec<Command>>,
    /// The keys from which commands have removed, since the last command outside a transaction that had another key.
    removed: BTreeSet<u64>,
}

fn kind_of(name: &str, operation: &Operation) -> CallKind {
    let has = |option: &str| {
        operation.parameters.iter().any(|word| matches!(word, Value::Text(word) if word.eq_ignore_ascii_case(option)))
    };
    match name {
        "LPUSH" | "LPUSHX" | "RPUSH" | "RPUSHX" | "LINSERT" | "XADD" => CallKind::Push,
        "PUBLISH" | "SPUBLISH" => CallKind::Publish,
        "SUBSCRIBE" | "PSUBSCRIBE" | "SSUBSCRIBE" => CallKind::Subscribe,
        "XREAD" if has("BLOCK") => CallKind::Pop,
        "SORT" | "GEORADIUS" | "GEORADIUSBYMEMBER" if !has("STORE") && !has("STOREDIST") => CallKind::Read,
        _ if is_among(name, SETUP) => CallKind::Setup,
        _ if is_among(name, POPS) => CallKind::Pop,
        _ if !operation.changes_state() || is_among(name, MORE_READS) => CallKind::Read,
        _ => CallKind::Write,
    }
}

/// The index of the command that a transaction is named after.
fn strongest(commands: &[Command]) -> Option<usize> {
    let order = [CallKind::Push, CallKind::Publish, CallKind::Pop, CallKind::Write, CallKind::Read];
    order.iter().find_map(|&kind| commands.iter().position(|command| command.kind == kind))
}

/// Whether the result of a push is the length of the list or the id of the new entry, and not an error.
fn has_pushed(result: &Value) -> bool {
    match result {
        Value::Integer(length) => *length > 0,
        Value::Text(id) => id.starts_with(|char: char| char.is_ascii_digit()),
        _ => false,
    }
}

impl RedisCalls {
    /// Also notes the keys of this command if it removes. `DEL` or `LREM` before a push makes both safe to repeat.
    fn follows_removal(&mut self, name: &str, operation: &Operation) -> bool {
        let key = Digest::of(&operation.target).0;
        let follows = self.removed.contains(&key);
        if is_among(name, "DEL LREM UNLINK") && self.removed.len() < MAX_WRITES {
            let others = operation.parameters.iter().map(|other| Digest::of(&other.to_string()).0);
            self.removed.extend(others.filter(|_| name != "LREM").chain([key]));
        } else if !follows && self.queued.is_none() && name != "MULTI" {
            self.removed.clear();
        }
        follows
    }

    pub(super) fn request(&mut self, request: &Request, routes: &Routes) -> (Arc<str>, CallKind) {
        let Some(operation @ Operation { verb: Verb::Redis(name), .. }) = request.operations.first() else {
            return (Arc::default(), CallKind::Setup);
        };
        let mut shape = bounded(format!("{name} {}", routes.key(&operation.target)).trim_end());
        let (kind, is_replacing) = (kind_of(name, operation), self.follows_removal(name, operation));
        let key = Digest::of(&operation.target).0;
        // A transaction may build a list under a temporary name, and then rename it.
        if is_among(name, "DEL RENAME UNLINK") {
            self.queued.iter_mut().flatten().filter(|it| it.key == key).for_each(|it| it.is_replacing = true);
        }
        let command = Command { shape: shape.clone(), kind, content: request.digest, key, is_replacing };
        let mut kind = CallKind::Setup;
        let mut executed = Vec::new();
        match (name.as_str(), &mut self.queued) {
            ("MULTI", None) => self.queued = Some(Vec::new()),
            ("DISCARD" | "RESET", _) => self.queued = None,
            ("MULTI" | "WATCH", _) => {}
            ("EXEC", _) => {
                executed = self.queued.take().unwrap_or_default();
                if let Some(index) = strongest(&executed) {
                    (shape, kind) = (format!("EXEC after {}", executed[index].shape).into(), executed[index].kind);
                }
            }
            (_, Some(queued)) if queued.len() < MAX_WRITES => queued.push(command),
            (_, Some(_)) => {}
            (_, None) => (kind, executed) = (command.kind, vec![command]),
        }
        self.pending.insert(request.id, executed);
        (shape, kind)
    }

    pub(super) fn reply(&mut self, id: u64, response: &Response) -> Option<Reply> {
        let commands = self.pending.remove(&id)?;
        let mut reply = Reply { answer: database_answer(response), ..Reply::default() };
        let outcome = response.outcomes.first()?;
        let Some(values) = outcome.rows.first() else { return Some(reply) };
        // Nested results are flattened, so they can be assigned only if each command has one value.
        let result = |index: usize| values.get(index).filter(|_| values.len() == commands.len());
        let is_nothing = |value: &Value| matches!(value, Value::Null | Value::Integer(0));
        reply.is_empty =
            strongest(&commands).and_then(result).map_or_else(|| values.iter().all(is_nothing), is_nothing);
        for (index, Command { shape, kind, content, is_replacing, .. }) in commands.iter().enumerate() {
            // `EXEC` answers nil if a watched key has changed.
            if *kind == CallKind::Push && outcome.row_count > 0 && result(index).is_none_or(has_pushed) {
                reply.replaces_entries = *is_replacing && (reply.replaces_entries || reply.writes.is_empty());
                reply.writes.push(Write { shape: shape.clone(), kind: WriteKind::Push, content: *content });
            }
        }
        Some(reply)
    }
}
