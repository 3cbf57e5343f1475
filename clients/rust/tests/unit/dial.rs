//! A list of socket addresses stands for what a name resolves to.

use std::net::TcpListener;

use super::*;

fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

#[test]
fn each_dial_starts_with_another_address() {
    let listeners = [listen(), listen(), listen()];
    let all = listeners.each_ref().map(|(_, address)| *address);
    let dialer = Dialer::new(Duration::from_secs(60));
    for expected in all.iter().cycle().take(6) {
        assert_eq!(dialer.connect(&all[..]).unwrap().peer_addr().unwrap(), *expected);
    }
}

#[cfg(all(feature = "tokio", target_os = "linux"))]
#[test]
fn one_dial_gets_past_a_machine_that_is_off() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let _context = runtime.enter();
    // A listener whose queue is full ignores new connections.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let off = socket.listen(0).unwrap();
    let _filler = TcpStream::connect(off.local_addr().unwrap()).unwrap();
    let (_listener, live) = listen();
    let found = [off.local_addr().unwrap(), live];
    let dialer = || Dialer::new(Duration::from_secs(1));
    assert_eq!(dialer().plan(found.to_vec()).1, Duration::from_millis(500));
    assert_eq!(dialer().connect(&found[..]).unwrap().peer_addr().unwrap(), live);
    let stream = runtime.block_on(dialer().connect_async(&found[..])).unwrap();
    assert_eq!(stream.peer_addr().unwrap(), live);
}
