import { useKey, usePrefix, usePresence, useRoom } from "paxoskv/react";
import { type Room, createRoom, join } from "paxoskv/webrtc";
import { useState } from "react";
import { createRoot } from "react-dom/client";

const relay = "ws://127.0.0.1:7400";
type Story = { title: string; revealed?: boolean };
type Player = { room: Room; name: string; isHost: boolean };

function Poker() {
  const { room, status, error, recover } = useRoom({ createRoom, join }, { relay, link: true, shrink: true });
  return (
    <>
      {error && <p role="alert">{error.message}</p>}
      {room?.recovered && <p role="status">This game was recovered. The latest votes may be missing.</p>}
      {status === "noQuorum" && <p>Players are away. Wait, or <button onClick={recover}>Recover</button></p>}
      {(status === "connecting" || status === "recovering") && <progress aria-label={status} />}
      {room && <Game room={room} />}
    </>
  );
}

function Game({ room }: { room: Room }) {
  const [name, setName] = useState<string>(localStorage.name ?? "Guest");
  const players = usePresence(room, name);
  const stories = usePrefix<Story>(room, "story/");
  const host = useKey<string>(room, "host")?.value;
  const me = { room, name, isHost: host === room.memberId };
  const add = (form: FormData) => void room.set(`story/${Date.now()}`, { title: form.get("title") });
  return stories && (
    <>
      <p>Share this page's address to invite players.</p>
      <input aria-label="Name" defaultValue={name} onChange={(e) => setName((localStorage.name = e.target.value))} />
      <ul>{players?.map(({ memberId: id, value }) => <li key={id}>{value}{id === host && " (host)"}</li>)}</ul>
      {stories.map(({ key, value }) => <Round key={key} id={key} story={value} {...me} />)}
      {me.isHost
        ? <form action={add}><input name="title" aria-label="Story" required /><button>Add story</button></form>
        : <button onClick={() => room.set("host", room.memberId)}>Become the host</button>}
    </>
  );
}

function Round({ id, story, room, name, isHost }: Player & { id: string; story: Story }) {
  const votes = usePrefix<{ name: string; card: number }>(room, `vote/${id}/`);
  const myKey = `vote/${id}/${room.memberId}`;
  const myCard = votes?.find(({ key }) => key === myKey)?.value.card;
  return (
    <fieldset disabled={story.revealed}>
      <legend>{story.title}</legend>
      {[1, 2, 3, 5, 8, 13].map((card) => (
        <button key={card} aria-pressed={card === myCard} onClick={() => room.set(myKey, { name, card })}>
          {card}
        </button>
      ))}
      {isHost && <button onClick={() => room.set(id, { ...story, revealed: true })}>Reveal</button>}
      <ul>{votes?.map(({ key, value }) => <li key={key}>{value.name}: {story.revealed ? value.card : "✓"}</li>)}</ul>
    </fieldset>
  );
}

createRoot(document.querySelector("main")!).render(<Poker />);
