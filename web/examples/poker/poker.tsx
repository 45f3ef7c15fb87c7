import { useKey, usePrefix, usePresence, useRoom } from "paxoskv/react";
import { type Room, createRoom, join } from "paxoskv/webrtc";
import { type CSSProperties, useState } from "react";
import { createRoot } from "react-dom/client";

const relay = "ws://127.0.0.1:7400";
const CARDS = [1, 2, 3, 5, 8, 13];

// The room's keys: `host` is a member ID, `story/TIME` a Story, and `vote/story/TIME/MEMBER` a Vote.
type Story = { title: string; revealed?: boolean };
type Vote = { name: string; card: number };
type Player = { room: Room; name: string };

function Poker() {
  // With `link`, this joins the room in the page's address, or creates a room and writes it there.
  const { room, status, error, recover } = useRoom({ createRoom, join }, { relay, link: true, shrink: true });
  const [name, setName] = useState(localStorage.getItem("name"));
  const enter = (form: FormData) => {
    const entered = String(form.get("name")).trim();
    localStorage.setItem("name", entered);
    setName(entered);
  };
  return (
    <>
      {error && <p className="notice" role="alert">{error.message}</p>}
      {room?.recovered && (
        <p className="notice" role="status">This game was recovered. The latest votes may be missing.</p>
      )}
      {status === "noQuorum" && (
        <p className="notice">Players are away. Wait, or <button onClick={recover}>Recover</button></p>
      )}
      {(status === "connecting" || status === "recovering") && <progress aria-label={status} />}
      {!name && (
        <form className="welcome" action={enter}>
          <label>
            Your name
            <input name="name" defaultValue={localStorage.getItem("name") ?? ""} required pattern=".*\S.*" autoFocus />
          </label>
          <button className="primary">Join the game</button>
        </form>
      )}
      {room && name && <Game room={room} name={name} rename={() => setName(null)} />}
    </>
  );
}

function Game({ room, name, rename }: Player & { rename: () => void }) {
  const players = usePresence(room, name);
  const stories = usePrefix<Story>(room, "story/");
  const host = useKey<string>(room, "host")?.value;
  const isHost = host === room.memberId;
  const add = (form: FormData) => void room.set(`story/${Date.now()}`, { title: form.get("title") });
  return stories && (
    <>
      <ul className="players" aria-label="Players">
        {players?.map(({ memberId: id, value, isSelf }, index) => (
          <li key={id} aria-current={isSelf} style={{ "--index": index } as CSSProperties}>
            {value}{id === host && " (host)"}
          </li>
        ))}
      </ul>
      <Invite rename={rename} />
      {stories.length === 0 && <p className="hint">No stories yet. The host adds them and reveals the votes.</p>}
      {stories.map(({ key, value }) => <Round key={key} id={key} story={value} {...{ room, name, isHost }} />)}
      {isHost ? (
        <form className="add" action={add}>
          <label>Next story <input name="title" required /></label>
          <button>Add story</button>
        </form>
      ) : (
        <button onClick={() => room.set("host", room.memberId)}>Become the host</button>
      )}
    </>
  );
}

/** The page's address is the invitation. Anyone who has it can read and change the game. */
function Invite({ rename }: { rename: () => void }) {
  const [message, setMessage] = useState("");
  const copy = () =>
    navigator.clipboard.writeText(location.href).then(
      () => setMessage("Link copied. Send it to your team."),
      () => setMessage(`Send this link to your team: ${location.href}`),
    );
  return (
    <div className="invite">
      <button className="primary" onClick={copy}>Invite players</button>
      <button onClick={rename}>Change name</button>
      <p className="hint" role="status">{message}</p>
    </div>
  );
}

/** Only the page hides the cards: every player's browser has all votes. */
function Round({ id, story, room, name, isHost }: Player & { id: string; story: Story; isHost: boolean }) {
  const votes = usePrefix<Vote>(room, `vote/${id}/`) ?? [];
  const myKey = `vote/${id}/${room.memberId}`;
  const myCard = votes.find(({ key }) => key === myKey)?.value.card;
  const average = votes.reduce((sum, { value }) => sum + value.card, 0) / votes.length;
  return (
    <fieldset className={story.revealed ? "revealed" : ""}>
      <legend>{story.title}</legend>
      {!story.revealed && (
        <div className="cards">
          {CARDS.map((card) => (
            <button key={card} aria-pressed={card === myCard} onClick={() => room.set(myKey, { name, card })}>
              {card}
            </button>
          ))}
        </div>
      )}
      <ul className="votes" aria-label="Votes">
        {votes.map(({ key, value }) => (
          <li key={key} aria-current={key === myKey}><b>{story.revealed ? value.card : "✓"}</b> {value.name}</li>
        ))}
      </ul>
      {story.revealed && <output>{votes.length ? `Average: ${Math.round(average * 10) / 10}` : "No votes"}</output>}
      {isHost && !story.revealed && <button onClick={() => room.set(id, { ...story, revealed: true })}>Reveal</button>}
    </fieldset>
  );
}

createRoot(document.querySelector("main")!).render(<Poker />);
