//! Recomputes the counters that the tree and the server maintain, and checks that the values match.

use super::*;
use crate::{Restorer, name, parent, validate};

pub(super) fn restored(machine: &StateMachine) -> StateMachine {
    let mut restoring = Restorer::default();
    machine.pieces().try_for_each(|piece| restoring.take(piece)).unwrap();
    restoring.finish().unwrap()
}

pub(super) fn check_tree(machine: &StateMachine) {
    let tree = machine.client();
    assert_eq!(tree.bytes(), tree.iter().map(|(path, node)| node.weight(path)).sum::<u64>());
    assert_eq!(tree.len() - 1, tree.iter().map(|(_, node)| node.children.len()).sum::<usize>());
    for (path, _) in tree.iter().skip(1) {
        assert_eq!(validate(path), Ok(()));
        let parent = tree.get(parent(path).unwrap()).unwrap();
        assert!(
            parent.children.contains(name(path)) && parent.ephemeral_owner().is_none(),
            "{path}"
        );
    }
    let owned: BTreeSet<_> =
        tree.iter().filter_map(|(path, node)| Some((node.ephemeral_owner()?, path))).collect();
    assert!(tree.owners().flat_map(|id| tree.ephemerals(id).map(move |path| (id, path))).eq(owned));
    assert!(
        tree.owners()
            .all(|id| machine.client_session(id).is_some() || machine.session(id).is_some())
    );
    let expiring: BTreeSet<_> =
        tree.iter().filter_map(|(path, node)| Some((node.expires_at()?, path))).collect();
    let indexed = tree.expired(Timestamp::from_millis(i64::MAX)).map(|path| &**path);
    assert!(indexed.eq(expiring.into_iter().map(|(_, path)| path)));
}

pub(super) fn check_server(server: &Server) {
    let Server { connections, shared, .. } = server;
    assert_eq!(server.memory, connections.values().map(|it| it.charged).sum::<usize>());
    assert!(server.memory <= shared.settings.buffer_max_bytes);
    assert_eq!(server.per_address.values().sum::<usize>(), connections.len());
    assert!(
        server.by_session.iter().all(|(session, id)| connections[id].client.session == *session)
    );
    assert!(shared.deadlines.iter().all(|(_, id)| connections.contains_key(id)));
    assert!(
        shared.watches.waiting_for(Event::Deleted).all(|(_, id)| connections.contains_key(&id))
    );
    assert!(connections.iter().all(|(id, it)| it.unsent.is_empty() || server.writers.contains(id)));
}

pub(super) fn check_empty(server: &Server) {
    check_server(server);
    assert!(server.connections.is_empty() && server.per_address.is_empty());
    assert!(server.writers.is_empty() && server.woken.is_empty());
    assert_eq!(format!("{:?}", server.shared.watches), format!("{:?}", Watches::default()));
}
